package releases

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// postgresMark begins a statement for POSTGRES_PORT. Each further line is a parameter.
const postgresMark = "postgres> "

// query runs a statement in a new session. The response has the columns with their type OIDs and the rows as text, or
// status 400 and the SQLSTATE.
func (s *server) query(ctx context.Context, request string) (a response, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestMax)
	defer cancel()
	conn, err := pgconn.Connect(ctx,
		fmt.Sprintf("postgres://any:%s@%s/any?sslmode=disable", s.token, s.process.PostgresAddress()))
	if err != nil {
		return a, err
	}
	defer func() { err = errors.Join(err, conn.Close(ctx)) }()
	lines := strings.Split(request, "\n")
	var parameters [][]byte
	for _, line := range lines[1:] {
		parameters = append(parameters, []byte(line))
	}
	result := conn.ExecParams(ctx, lines[0], parameters, nil, nil, nil).Read()
	if rejected, is := errors.AsType[*pgconn.PgError](result.Err); is {
		return response{status: http.StatusBadRequest, body: map[string]any{"sqlstate": rejected.Code}}, nil
	}
	return response{status: http.StatusOK, body: tableOf(result)}, result.Err
}

func tableOf(result *pgconn.Result) any {
	columns, rows := []any{}, []any{}
	for _, field := range result.FieldDescriptions {
		columns = append(columns, fmt.Sprintf("%s %d", field.Name, field.DataTypeOID))
	}
	for _, row := range result.Rows {
		cells := make([]any, len(row))
		for i, cell := range row {
			if cell != nil {
				cells[i] = string(cell)
			}
		}
		rows = append(rows, cells)
	}
	return map[string]any{"columns": columns, "rows": rows, "tag": result.CommandTag.String()}
}
