"""Checks psycopg2, which inlines parameters into the SQL text, against the nodes' SQL ports: sql.py PORT..."""
import datetime
import decimal
import io
import sys

import psycopg2
import psycopg2.errors
import psycopg2.extras

ROW = (
    1, "it's; -- \\ 100%s ü", decimal.Decimal("-12.50"), 0.25, True, datetime.date(2026, 2, 28),
    datetime.datetime(2026, 3, 1, 4, 5, 6, 789, datetime.timezone.utc), datetime.timedelta(days=2, seconds=3),
    ["a b", None], {"a": [1, "'"]})


def expect(actual, expected):
    assert actual == expected, f"got {actual!r}, expected {expected!r}"


def rows(cursor, statement, *parameters):
    cursor.execute(statement, parameters)
    return cursor.fetchall()


def fails(error, cursor, statement):
    try:
        cursor.execute(statement)
    except error:
        return
    raise AssertionError(f"{statement} did not fail")


def main(ports):
    first, second = (psycopg2.connect(host="127.0.0.1", port=port, user="default", dbname="torc") for port in ports[:2])
    second.autocommit = True
    writer, reader = first.cursor(), second.cursor()
    expect(first.server_version // 10000, 15)
    writer.execute("""CREATE TABLE py (id integer PRIMARY KEY, body text, price numeric(8,2), share float8, sold boolean, day date,
                                       at timestamptz, took interval, tags text[], more jsonb, raw bytea)""")
    first.commit()

    writer.execute("INSERT INTO py VALUES %s", [(*ROW[:-1], psycopg2.extras.Json(ROW[-1]), b"\x00'\xff")])
    expect((writer.rowcount, rows(reader, "SELECT id FROM py")), (1, []))
    first.commit()
    (found,) = rows(reader, "SELECT * FROM py WHERE body = %s AND id IN %s AND at > %s", ROW[1], (1, 2), ROW[5])
    expect((found[:-1], bytes(found[-1])), (ROW, b"\x00'\xff"))
    expect([column.name for column in reader.description][:2], ["id", "body"])

    fails(psycopg2.errors.UniqueViolation, writer, "INSERT INTO py (id) VALUES (1)")
    fails(psycopg2.errors.InFailedSqlTransaction, writer, "SELECT 1")
    first.rollback()

    with first:
        psycopg2.extras.execute_values(writer, "INSERT INTO py (id, price) VALUES %s", [(number, number) for number in range(2, 152)])
        writer.copy_from(io.StringIO("200\tcopied\n"), "py", columns=("id", "body"))
    expect(rows(reader, "SELECT count(*), sum(price) FROM py WHERE id <> ALL(%s)", [1, 2]), [(150, decimal.Decimal("11473.00"))])
    named = second.cursor(cursor_factory=psycopg2.extras.RealDictCursor)
    expect(rows(named, "SELECT body, more FROM py WHERE id = %s", 200), [{"body": "copied", "more": None}])


if __name__ == "__main__":
    main([int(port) for port in sys.argv[1:]])
    print("ok")
