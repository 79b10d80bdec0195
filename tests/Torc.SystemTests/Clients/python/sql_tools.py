"""Checks a tool that reads the catalog against a node's sql-port: python3 sql_tools.py sqlalchemy|pgcli PORT."""
import sys


def expect(actual, expected):
    assert actual == expected, f"got {actual!r}, expected {expected!r}"


def check_sqlalchemy(port):
    import sqlalchemy

    engine = sqlalchemy.create_engine(f"postgresql+psycopg2://default@127.0.0.1:{port}/torc")
    table = sqlalchemy.Table("purchases", sqlalchemy.MetaData(), autoload_with=engine)
    expect([(column.name, str(column.type)) for column in table.columns][:4],
           [("id", "BIGINT"), ("customerid", "INTEGER"), ("item", "TEXT"), ("total", "NUMERIC(10, 2)")])
    expect([column.name for column in table.primary_key], ["id"])
    expect([[column.name for column in index.columns] for index in table.indexes],
           [["customerid", "item", "total", "at"]])
    assert "customers" in sqlalchemy.inspect(engine).get_table_names()

    with engine.begin() as connection:
        query = sqlalchemy.select(table.c.id).where(table.c.customerid == 4).order_by(table.c.id)
        streamed = connection.execution_options(stream_results=True, max_row_buffer=2).execute(query)
        expect([row.id for row in streamed], [40, 41, 42])

    # Replacing a table inside a transaction is what pandas does for if_exists="replace".
    copy = sqlalchemy.Table("alchemy", sqlalchemy.MetaData(), sqlalchemy.Column("n", sqlalchemy.Integer))
    for number in (1, 2):
        with engine.begin() as connection:
            copy.drop(connection, checkfirst=True)
            copy.create(connection)
            connection.execute(copy.insert(), [{"n": number}])
    with engine.begin() as connection:
        expect([row.n for row in connection.execute(copy.select())], [2])
        copy.drop(connection)


def check_pgcli(port):
    """Runs the queries with which pgcli starts, and asks for a completion that depends on them."""
    from pgcli.completion_refresher import CompletionRefresher
    from pgcli.pgcompleter import PGCompleter
    from pgcli.pgexecute import PGExecute
    from prompt_toolkit.document import Document

    executor = PGExecute("torc", "default", "", "127.0.0.1", port)
    completer = PGCompleter(smart_completion=True)
    for refresh in CompletionRefresher.refreshers.values():
        refresh(completer, executor)
    completions = completer.get_completions(Document("SELECT * FROM purchases WHERE custom"), None)
    assert "customerid" in [completion.text for completion in completions]
    expect([list(result[1]) for result in executor.run("SELECT name FROM customers WHERE id = 1")], [[("Ann",)]])


if __name__ == "__main__":
    {"sqlalchemy": check_sqlalchemy, "pgcli": check_pgcli}[sys.argv[1]](sys.argv[2])
    print("ok")
