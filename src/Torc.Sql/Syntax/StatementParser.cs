namespace Torc.Sql.Syntax;

/// <summary>Parses statements. Table definitions are delegated to <see cref="DefinitionParser"/>.</summary>
internal sealed class StatementParser
{
    private readonly Tokens _tokens;
    private readonly QueryParser _queries;
    private readonly DefinitionParser _definitions;

    private StatementParser(string text)
    {
        _tokens = new Tokens(text);
        _queries = new QueryParser(_tokens);
        _definitions = new DefinitionParser(_tokens, _queries);
    }

    /// <summary>Parses all statements in a text. Returns an empty list if the text has only comments.</summary>
    public static List<Statement> Parse(string text)
    {
        var parser = new StatementParser(text);
        List<Statement> statements = [];
        while (parser._tokens.Next.Kind != TokenKind.EndOfInput)
        {
            if (!parser._tokens.Is(";"))
                statements.Add(parser._tokens.Nested(parser.Read));
            if (!parser._tokens.Take(";") && parser._tokens.Next.Kind != TokenKind.EndOfInput)
                throw parser._tokens.Expected("the end of the statement");
        }
        return statements;
    }

    private Statement Read()
    {
        int at = _tokens.Offset;
        if (_queries.IsAtQuery || _tokens.Is("(") || _tokens.Is("insert") || _tokens.Is("update") || _tokens.Is("delete"))
            return QueryOrChange();
        if (_tokens.Next.Kind != TokenKind.Word)
            throw _tokens.Expected("a statement");
        SqlException unknown = _tokens.Expected("a statement, such as SELECT");
        string word = _tokens.Take().Text;
        return word switch
        {
            "create" or "alter" or "drop" or "truncate" => _definitions.Read(at, word),
            "begin" or "start" or "commit" or "end" or "rollback" or "abort" or "savepoint" or "release" => Transaction(word),
            "set" => Set(at),
            "reset" => new SetSetting(at, "RESET", _tokens.Take("all") ? null : SettingName(), null),
            "show" => new ShowSetting(_tokens.Offset, SettingName()),
            "explain" => ReadExplain(),
            "copy" => ReadCopy(),
            "discard" => _tokens.Take("all") ? new DiscardAll() : SkipStatement(word),
            "deallocate" => ReadDeallocate(),
            "vacuum" or "analyze" or "unlisten" => SkipStatement(word),
            "declare" or "fetch" or "move" or "close" => new CursorParser(_tokens, _queries).Read(word),
            "grant" or "revoke" => throw SqlException.NotSupported(word.ToUpperInvariant(), at,
                "Manage users and permissions with ACL SETUSER."),
            "listen" or "notify" or "prepare" or "execute" or "do" or "call" or "merge" or "lock" or "comment" =>
                throw SqlException.NotSupported(word.ToUpperInvariant(), at),
            _ => throw unknown,
        };
    }

    private Deallocate ReadDeallocate()
    {
        _tokens.Take("prepare");
        return new Deallocate(_tokens.Take("all") ? null : _tokens.ExpectName("a name"));
    }

    private NoOpStatement SkipStatement(string word)
    {
        while (!_tokens.Is(";") && _tokens.Next.Kind != TokenKind.EndOfInput)
            _tokens.Take();
        return new NoOpStatement(word.ToUpperInvariant());
    }

    private Statement QueryOrChange()
    {
        CommonTable[] with = _queries.ReadWithClause();
        Change? change = _tokens.TakeAny("insert", "update", "delete") switch
        {
            "insert" => ReadInsert(),
            "update" => new Update(Target(), Assignments(), _tokens.Take("from") ? _queries.ReadFromClause() : null, _queries.ReadClause("where")),
            "delete" => new Delete(_tokens.Take("from") ? Target() : throw _tokens.Expected("FROM"),
                _tokens.Take("using") ? _queries.ReadFromClause() : null, _queries.ReadClause("where")),
            _ => null,
        };
        return change is null
            ? new QueryStatement(_queries.Read(with))
            : change with { With = with, Returning = _tokens.Take("returning") ? _queries.ReadSelectItems() : null };
    }

    private NamedSource Target() => new(_queries.ReadTableName(), _tokens.Is("set") ? null : _queries.ReadAlias());

    private Assignment[] Assignments()
    {
        _tokens.Expect("set");
        return _tokens.ReadList(() => new Assignment(_tokens.Offset, _tokens.ExpectName("a column"), _queries.ReadClause("=") ?? throw _tokens.Expected("\"=\"")));
    }

    private Insert ReadInsert()
    {
        _tokens.Expect("into");
        var target = new NamedSource(_queries.ReadTableName(), _tokens.Take("as") ? new Alias(_tokens.ExpectName("a name")) : null);
        string[]? columns = _tokens.Is("select", 1) || _tokens.Is("with", 1) ? null : _tokens.ReadOptionalColumnList();
        Query? rows = _tokens.Take("default", "values") ? null : _queries.Read();
        int at = _tokens.Offset;
        if (!_tokens.Take("on", "conflict"))
            return new Insert(target, columns, rows, null);
        string[]? conflicting = _tokens.ReadOptionalColumnList();
        _tokens.Expect("do");
        if (_tokens.Take("nothing"))
            return new Insert(target, columns, rows, new OnConflict(at, conflicting, null, null));
        _tokens.Expect("update");
        return new Insert(target, columns, rows, new OnConflict(at, conflicting, Assignments(), _queries.ReadClause("where")));
    }

    private TransactionControl Transaction(string word)
    {
        _tokens.TakeAny("transaction", "work");
        if (word is "begin" or "start")
            return new TransactionControl(TransactionStep.Begin, IsReadOnly: Mode());
        if (word is "commit" or "end")
            return new TransactionControl(TransactionStep.Commit);
        if (word is "rollback" or "abort" && !_tokens.Take("to"))
            return new TransactionControl(TransactionStep.Rollback);
        _tokens.Take("savepoint");
        return new TransactionControl(
            word switch
            {
                "savepoint" => TransactionStep.Savepoint,
                "release" => TransactionStep.Release,
                _ => TransactionStep.RollbackTo
            },
            _tokens.ExpectName("a savepoint"));
    }

    /// <summary>
    /// Parses transaction modes. Returns true for READ ONLY, false for READ WRITE, and null for neither.
    /// </summary>
    private bool? Mode()
    {
        bool? isReadOnly = null;
        while (true)
        {
            int at = _tokens.Offset;
            if (_tokens.Take("isolation", "level") && !_tokens.Take("read", "committed") && !_tokens.Take("read", "uncommitted"))
                throw SqlException.NotSupported("an isolation level above READ COMMITTED", at,
                    "Read with SELECT … FOR UPDATE: COMMIT then fails if one of these rows was changed.");
            if (_tokens.Take("read"))
                isReadOnly = (_tokens.TakeAny("only", "write") ?? throw _tokens.Expected("ONLY or WRITE")) == "only";
            _ = _tokens.Take("not", "deferrable") || _tokens.Take("deferrable") || _tokens.Take(",");
            if (_tokens.Offset == at)
                return isReadOnly;
        }
    }

    private Statement Set(int at)
    {
        if (_tokens.Take("session", "characteristics", "as", "transaction"))
            return Mode() is { } isReadOnly ? new SetSetting(at, "SET", "default_transaction_read_only", isReadOnly ? "on" : "off") : new NoOpStatement("SET");
        if (_tokens.Take("session", "authorization", "default"))
            return new NoOpStatement("SET");
        bool isLocal = _tokens.TakeAny("session", "local") == "local";
        if (_tokens.Take("transaction"))
            return new TransactionControl(TransactionStep.SetMode, IsReadOnly: Mode());
        (int nameAt, string name) = (_tokens.Offset, _tokens.Take("names") ? "client_encoding" : SettingName());
        _tokens.TakeAny("to", "=");
        return new SetSetting(nameAt, "SET", name, _tokens.Take("default") ? null : string.Join(", ", _tokens.ReadList(SettingValue)), isLocal);
    }

    private string SettingName()
    {
        if (_tokens.Take("time", "zone"))
            return "timezone";
        if (_tokens.Take("transaction", "isolation", "level"))
            return "transaction_isolation";
        string name = _tokens.ExpectNameOrKeyword("the name of a setting");
        return _tokens.Take(".") ? $"{name}.{_tokens.ExpectNameOrKeyword("the name of a setting")}" : name;
    }

    private string SettingValue() => (_tokens.TakeAny("-", "+") ?? "")
        + (_tokens.Next.Kind is TokenKind.Text or TokenKind.Number ? _tokens.Take().Text : _tokens.ExpectNameOrKeyword("a value"));

    private Explain ReadExplain()
    {
        Option[] options = _tokens.Is("(") && !_tokens.Is("select", 1) ? _definitions.Options()
            : _tokens.Take("analyze") ? [new Option(0, "analyze", "true")] : [];
        _tokens.Take("verbose");
        if (Array.Find(options, static option => option is { Name: "format", Value: not "text" }) is { } format)
            throw SqlException.NotSupported("an EXPLAIN format other than text", format.At);
        return new Explain(QueryOrChange(),
            Array.Find(options, static option => option.Name == "analyze") is { } analyze
                ? analyze.Value is not ("false" or "off" or "0")
                : null);
    }

    private Copy ReadCopy()
    {
        int at = _tokens.Offset;
        Query? rows = _tokens.Is("(") ? _tokens.InParentheses(_queries.Read) : null;
        TableName? table = rows is null ? _queries.ReadTableName() : null;
        string[]? columns = rows is null ? _tokens.ReadOptionalColumnList() : null;
        bool isCopyFrom = table is not null && _tokens.Take("from");
        if (!isCopyFrom)
            _tokens.Expect("to");
        if (!_tokens.Take(isCopyFrom ? "stdin" : "stdout"))
            throw SqlException.NotSupported("COPY with a server-side file or program", _tokens.Offset,
                "Use STDIN or STDOUT, or psql's \\copy.");
        if (!isCopyFrom && table is not null)
            rows = new Query(at, new Select(at, columns is null
                ? [new SelectItem(new Star(at, null))]
                : [.. columns.Select(column => new SelectItem(new ColumnName(at, null, column)))])
            {
                From = new NamedSource(table)
            });
        _tokens.Take("with");
        return new Copy(table, columns, rows, _tokens.Is("(") ? _definitions.Options() : LegacyCopyOptions());
    }

    private Option[] LegacyCopyOptions()
    {
        List<Option> options = [];
        for (int at = _tokens.Offset; _tokens.TakeAny("csv", "binary", "header", "delimiter", "null", "quote", "escape") is { } word; at = _tokens.Offset)
        {
            _tokens.Take("as");
            options.Add(word is "csv" or "binary" ? new Option(at, "format", word)
                : new Option(at, word, word == "header" ? "true" : _tokens.ExpectString("a quoted string")));
        }
        return [.. options];
    }
}
