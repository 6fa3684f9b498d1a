import java.sql.*;
import java.time.*;
import java.time.format.DateTimeFormatter;
import java.util.*;

/** Prints the result of a statement with one parameter, a time, and what JDBC finds in the catalog. */
public class Client {
    public static void main(String[] args) throws SQLException {
        // Beyond the threshold the driver names the statement, and then requests binary values.
        try (Connection c = DriverManager.getConnection(args[0] + "?prepareThreshold=2", "analyst", args[1])) {
            c.setReadOnly(true);
            c.setAutoCommit(false);
            PreparedStatement statement = c.prepareStatement(args[2]);
            statement.setTimestamp(1, Timestamp.from(OffsetDateTime.parse(args[3]).toInstant()));
            for (int fetchSize : new int[] {5, 0, 0}) {
                statement.setFetchSize(fetchSize);
                for (ResultSet r = statement.executeQuery(); r.next(); ) {
                    String day = r.getObject(2, LocalDateTime.class).format(DateTimeFormatter.ISO_DATE_TIME);
                    System.out.println(r.getTimestamp(1).toInstant() + "," + day + "," + r.getString(3) + ","
                            + r.getLong(4) + "," + r.getDouble(5));
                }
            }
            c.commit();
            DatabaseMetaData catalog = c.getMetaData();
            System.out.println(column(catalog.getSchemas(), "TABLE_SCHEM"));
            System.out.println(column(catalog.getTables(null, "public", "%", new String[] {"TABLE"}), "TABLE_NAME"));
            System.out.println(column(catalog.getColumns(null, "public", "cpu", "%"), "COLUMN_NAME"));
            System.out.println(column(catalog.getColumns(null, null, "c_u", null), "TYPE_NAME"));
            System.out.println(column(catalog.getPrimaryKeys(null, "public", "cpu"), "PK_NAME"));
            System.out.println(column(catalog.getImportedKeys(null, "public", "cpu"), "FK_NAME"));
            System.out.println(column(catalog.getIndexInfo(null, "public", "cpu", false, false), "INDEX_NAME"));
            System.out.println(c.isValid(0) && c.getSchema().equals("public")
                    && c.getTransactionIsolation() == Connection.TRANSACTION_READ_COMMITTED
                    && catalog.getSQLKeywords().contains("pivot")
                    && column(catalog.getTypeInfo(), "TYPE_NAME").contains("float8"));
        }
    }

    static String column(ResultSet result, String name) throws SQLException {
        int index = result.findColumn(name);
        List<String> values = new ArrayList<>();
        while (result.next()) {
            values.add(result.getString(index));
        }
        return String.join(",", values);
    }
}
