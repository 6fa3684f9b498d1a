import java.sql.*;
import java.time.*;
import java.util.Map;

/** Runs statements with Java's own values, as parameters_test.go describes. */
public class Parameters {
    public static void main(String[] args) throws SQLException {
        // Beyond the threshold the driver uses the types that the server has described.
        try (Connection c = DriverManager.getConnection(args[0] + "?prepareThreshold=-1", "analyst", args[1])) {
            c.createStatement().execute("SET TIME ZONE 'UTC'"); // in place of the zone of the login
            String[] customers = {"test", "o'demo"};
            Map<String, Object> values = Map.of(
                    "list", c.createArrayOf("text", customers), "tuple", customers, "true", true,
                    "number", 42, "float", 42.0, "date", Date.valueOf("2025-03-02"),
                    "instant", Timestamp.from(Instant.parse("2025-03-02T12:00:00Z")),
                    "local", LocalDateTime.parse("2025-03-02T12:00"),
                    "interval", new org.postgresql.util.PGInterval("1 day"));
            for (int i = 2; i < args.length; i++) {
                String[] parts = args[i].split("\\|");
                try (PreparedStatement statement = c.prepareStatement(parts[0].replaceAll("\\$\\d", "?"))) {
                    for (int p = 1; p < parts.length; p++) {
                        statement.setObject(p, values.getOrDefault(parts[p], parts[p]));
                    }
                    ResultSet rows = statement.executeQuery();
                    rows.next();
                    System.out.println(statement.getWarnings() != null ? "warned" : Math.round(rows.getDouble(1)));
                } catch (SQLException e) {
                    System.out.println("rejected " + e.getMessage().replace('\n', ' '));
                }
            }
        }
    }
}
