package oracle

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// statuses are the HTTP equivalents of the SQLSTATEs after which a client should try again.
var statuses = map[string]int{
	"53000": http.StatusTooManyRequests, "57014": http.StatusGatewayTimeout, "57P01": http.StatusServiceUnavailable,
	"57P03": http.StatusServiceUnavailable, "58000": http.StatusServiceUnavailable,
}

// Postgres is SQL over the PostgreSQL port at address, with bound parameters and binary values. Transient errors have
// the status that HTTP gives them.
func Postgres(ctx context.Context, address string, q Query) (Result, error) {
	records, err := postgresTable(ctx, address, q)
	if e, is := errors.AsType[*pgconn.PgError](err); is && statuses[e.Code] != 0 {
		err = &node.StatusError{Request: address, Response: node.Response{Status: statuses[e.Code], Body: e.Error()}}
	}
	if err != nil {
		return nil, err
	}
	return q.parseTable(records, "result")
}

func postgresTable(ctx context.Context, address string, q Query) ([][]string, error) {
	conn, err := pgx.Connect(ctx, "postgres://oracle:"+node.Token+"@"+address+"?sslmode=disable")
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close(ctx) }()
	sql := q.statement("value", "time >= $1 AND time < $2")
	if q.Window != "" && q.ByHost { // these take their windows from the session's zone
		if _, err := conn.Exec(ctx, "SET TIME ZONE '"+q.Zone.String()+"'"); err != nil {
			return nil, err
		}
		sql = strings.Replace(sql, "local_time(time, '"+q.Zone.String()+"'))", "time)::timestamp", 1)
	}
	rows, err := conn.Query(ctx, sql, q.From, q.Until)
	if err != nil {
		return nil, err
	}
	var header []string
	for _, field := range rows.FieldDescriptions() {
		header = append(header, field.Name)
	}
	return pgx.AppendRows([][]string{header}, rows, func(row pgx.CollectableRow) ([]string, error) {
		values, err := row.Values()
		record := make([]string, len(values))
		for i, value := range values {
			if local, is := value.(time.Time); is {
				record[i] = local.Format("2006-01-02T15:04:05")
			} else if value != nil {
				record[i] = fmt.Sprint(value)
			}
		}
		return record, err
	})
}
