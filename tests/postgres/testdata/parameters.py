"""Runs statements through a driver with Python's own values, as parameters_test.go describes."""
import asyncio
import datetime
import importlib
import re
import sys
import urllib.parse
from typing import Any

name, url, *cases = sys.argv[1:]
driver = importlib.import_module(name)
VALUES = {
    "list": ["test", "o'demo"],
    "tuple": ("test", "o'demo"),
    "true": True,
    "number": 42,
    "float": 42.0,
    "date": datetime.date(2025, 3, 2),
    "instant": datetime.datetime(2025, 3, 2, 7, tzinfo=datetime.timezone(datetime.timedelta(hours=-5))),
    "local": datetime.datetime(2025, 3, 2, 12),
    "interval": datetime.timedelta(days=1),
}
if name == "pyodbc":  # It has no such types, and drops the offset of a time.
    VALUES.update(list="{test,o'demo}", interval="1 day", instant=VALUES["local"])


async def run_asyncpg(sql: str, values: list[Any]) -> tuple[Any, list[Any]]:
    notices: list[Any] = []
    connection = await driver.connect(url)
    connection.add_log_listener(lambda _, notice: notices.append(notice))
    try:
        return await connection.fetchval(sql, *values), notices
    finally:
        await connection.close()


def run(sql: str, values: list[Any]) -> tuple[Any, list[Any]]:
    """Returns the first value of the result, and the warnings."""
    if name == "asyncpg":
        return asyncio.run(run_asyncpg(sql, values))
    if name == "pyodbc":
        parts = urllib.parse.urlsplit(url)
        connection = driver.connect(
            f"Driver={{PostgreSQL Unicode}};Server={parts.hostname};Port={parts.port};Database=metrics;"
            f"Uid=analyst;Pwd={parts.password}"
        )
        cursor = connection.execute(re.sub(r"\$\d", "?", sql), values)
        return cursor.fetchone()[0], cursor.messages
    connection = driver.connect(url)
    notices = getattr(connection, "notices", [])
    if name == "psycopg":
        connection.add_notice_handler(notices.append)
    with connection, connection.cursor() as cursor:
        cursor.execute(re.sub(r"\$\d", "%s", sql), values)
        return cursor.fetchone()[0], notices


for case in cases:
    statement, *names = case.split("|")
    try:
        value, warnings = run(statement, [VALUES.get(one, one) for one in names])
        print("warned" if warnings else round(value or 0))
    except Exception as error:
        print("rejected", repr(error))
