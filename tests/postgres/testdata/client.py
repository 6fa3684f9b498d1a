"""Prints the result of a statement with one parameter, a time, and what SQLAlchemy finds in the catalog."""
import datetime
import sys

import pandas
import sqlalchemy

url, statement, start = sys.argv[1:]
engine = sqlalchemy.create_engine(url)
frame = pandas.read_sql_query(statement, engine, params=(datetime.datetime.fromisoformat(start),))
for row in frame.itertuples(index=False):
    print(*row, sep=",")
print(*sorted(sqlalchemy.inspect(engine).get_table_names()), sep=",")
table = pandas.read_sql_table("cpu", engine)
print(len(table), *table.columns, sep=",")
print(table.time.min())
