"""Runs asyncpg, psycopg 3 or pgcli against the metric cpu, and prints what it gets."""
import asyncio
import datetime
import os
import sys
import urllib.parse

client, url, folder = sys.argv[1:]
FIRST = datetime.datetime(2025, 10, 25, 0, 0, 0, 123456, datetime.timezone.utc)
ARRAYS = "SELECT count(*) FROM cpu WHERE host = ANY({}) AND time = ANY({}) AND length(host) = ANY({})"
VALUES = ["web-1", "db-1", 'a "b", \\'], [FIRST, FIRST + datetime.timedelta(hours=1)], [5, None]
HOUR = "SELECT extract(hour FROM min(time))::int FROM cpu"


async def run_asyncpg():
    import asyncpg

    async with asyncpg.create_pool(url, min_size=1, max_size=1) as pool:
        async with pool.acquire() as connection:
            await connection.execute("SET TIME ZONE 'Asia/Tokyo'")
            print(await connection.fetchval(ARRAYS.format("$1", "$2", "$3"), *VALUES), await connection.fetchval(HOUR))
        print(await pool.fetchval(HOUR))


def run_psycopg():
    import psycopg

    with psycopg.connect(url) as connection:
        connection.execute("SET LOCAL TIME ZONE 'Asia/Tokyo'")
        for placeholder in "%t", "%b":
            print(*connection.execute(ARRAYS.format(*[placeholder] * 3), VALUES, prepare=True).fetchone())
            print(*connection.execute("SELECT min(time) FROM cpu", binary=placeholder == "%b").fetchone())
        connection.commit()
        print(*connection.execute(HOUR).fetchone())


def run_pgcli():
    os.environ["XDG_CONFIG_HOME"] = folder
    from pgcli.completion_refresher import CompletionRefresher
    from pgcli.pgcompleter import PGCompleter
    from pgcli.pgexecute import PGExecute

    parts = urllib.parse.urlsplit(url)
    executor = PGExecute("metrics", parts.username, parts.password, parts.hostname, parts.port)
    completer = PGCompleter()
    for refresh in CompletionRefresher.refreshers.values():
        refresh(completer, executor)
    print(*completer.dbmetadata["tables"]["public"]["cpu"])
    for result in executor.run(HOUR):
        print(*next(iter(result[1])))


{"asyncpg": lambda: asyncio.run(run_asyncpg()), "psycopg": run_psycopg, "pgcli": run_pgcli}[client]()
