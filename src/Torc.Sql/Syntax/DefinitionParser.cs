namespace Torc.Sql.Syntax;

/// <summary>
/// Parses CREATE, ALTER, DROP and TRUNCATE. Constraints that a key-value store cannot enforce, such as foreign keys,
/// are rejected instead of being silently ignored.
/// </summary>
internal sealed class DefinitionParser(Tokens tokens, QueryParser queries)
{
    private const string ConstraintsHint = "Tables support only a single-column PRIMARY KEY, NOT NULL and DEFAULT.";

    /// <summary>Parses a stored column declaration (<see cref="ColumnDefinition.Text"/>).</summary>
    public static ColumnDeclaration Parse(string declaration)
    {
        var tokens = new Tokens(declaration);
        ColumnDeclaration read = new DefinitionParser(tokens, new QueryParser(tokens)).Declaration();
        return tokens.Next.Kind == TokenKind.EndOfInput ? read : throw tokens.Expected("the end");
    }

    public Statement Read(int at, string word)
    {
        if (word == "truncate")
        {
            tokens.Take("table");
            return new Truncate(Tables());
        }
        if (word == "create" && tokens.Take("index"))
            return ReadIndex();
        if (!tokens.Take("table"))
            throw SqlException.NotSupported($"{word} {tokens.ExpectNameOrKeyword("TABLE")}".ToUpperInvariant(), at, tokens.Is("index") ? ConstraintsHint : null);
        return word switch
        {
            "create" => ReadTable(tokens.Take("if", "not", "exists")),
            "alter" => ReadAddColumn(queries.ReadTableName()),
            _ => new DropTables(IfExists: tokens.Take("if", "exists"), Tables: Tables()),
        };
    }

    /// <summary>Parses a parenthesized list of options, each of the form <c>name [=] [value]</c>.</summary>
    public Option[] Options() => tokens.InParentheses(() => tokens.ReadList(() =>
    {
        (int at, string name) = (tokens.Offset, tokens.ExpectNameOrKeyword("the name of an option"));
        tokens.Take("=");
        return new Option(at, name, tokens.Next.Kind is TokenKind.Symbol or TokenKind.EndOfInput ? "true" : tokens.Take().Text);
    }));

    private TableName[] Tables()
    {
        TableName[] tables = tokens.ReadList(queries.ReadTableName);
        tokens.TakeAny("cascade", "restrict");
        return tables;
    }

    private CreateIndex ReadIndex()
    {
        tokens.Take("concurrently");
        tokens.Take("if", "not", "exists");
        if (tokens.IsName)
            tokens.Take();
        tokens.Expect("on");
        TableName table = queries.ReadTableName();
        tokens.Take("using", "btree");
        return new CreateIndex(table, tokens.InParentheses(() => tokens.ReadList(() =>
        {
            string column = tokens.ExpectName("a column");
            tokens.TakeAny("asc", "desc");
            return column;
        })));
    }

    private AddColumn ReadAddColumn(TableName table)
    {
        if (!tokens.Take("add"))
            throw SqlException.NotSupported("ALTER TABLE with anything but ADD COLUMN", tokens.Offset,
                "FT.DROPINDEX drops the definition and keeps the rows; "
                    + "you can then define the table again with CREATE TABLE.");
        if (tokens.Take("constraint"))
            tokens.ExpectName("a name");
        RefuseOtherConstraints();
        if (tokens.Is("primary"))
            throw SqlException.NotSupported("adding a primary key", tokens.Offset, "Declare it in CREATE TABLE.");
        tokens.Take("column");
        return new AddColumn(table, tokens.Take("if", "not", "exists"), Column());
    }

    private CreateTable ReadTable(bool ifNotExists)
    {
        TableName table = queries.ReadTableName();
        if (tokens.Is("as"))
            throw SqlException.NotSupported("CREATE TABLE AS", tokens.Offset, "Create the table, then INSERT INTO it SELECT.");
        List<(int At, string Name)> keys = [];
        ColumnDefinition[] columns = [.. tokens.InParentheses(() =>
            tokens.ReadList(() => tokens.IsName ? Column() : TableConstraint(keys))).OfType<ColumnDefinition>()];
        foreach ((int at, string name) in keys)
        {
            int index = Array.FindIndex(columns, column => column.Name == name);
            if (index < 0)
                throw new SqlException(SqlState.NoColumn, $"column {SqlException.Quote(name)} named in key does not exist", at);
            columns[index] = columns[index] with
            {
                Declaration = columns[index].Declaration with { IsKey = true },
                Text = columns[index].Text + " PRIMARY KEY"
            };
        }
        return new CreateTable(table, ifNotExists, columns, tokens.Take("with") ? Options() : []);
    }

    private ColumnDefinition? TableConstraint(List<(int At, string Name)> keys)
    {
        if (tokens.Take("constraint"))
            tokens.ExpectName("a name");
        RefuseOtherConstraints();
        int at = tokens.Offset;
        if (!tokens.Take("primary", "key"))
            throw tokens.Expected("the name of a column");
        keys.Add((at, tokens.ReadOptionalColumnList() is [var only] ? only : throw SqlException.NotSupported(
            "a primary key of several columns", at, "Combine them into one text column.")));
        return null;
    }

    private ColumnDefinition Column()
    {
        (int at, string name, int start) = (tokens.Offset, tokens.ExpectName("the name of a column"), tokens.Offset);
        return new ColumnDefinition(at, name, Declaration(), tokens.TextSince(start));
    }

    private ColumnDeclaration Declaration()
    {
        TypeName type = TypeNames.Read(tokens);
        string? serialType = type.Name switch { "smallserial" => "int2", "serial" or "serial4" => "int4", "bigserial" or "serial8" => "int8", _ => null };
        var declaration = new ColumnDeclaration(type with { Name = serialType ?? type.Name }) { IsSerial = serialType is not null };
        while (WithConstraint(declaration) is { } extended)
            declaration = extended;
        return declaration;
    }

    private ColumnDeclaration? WithConstraint(ColumnDeclaration declaration)
    {
        if (tokens.Take("constraint"))
            tokens.ExpectName("a name");
        if (tokens.Take("collate"))
            OperandParser.SkipCollation(tokens);
        RefuseOtherConstraints();
        int start = tokens.Peek(1).At;
        return tokens.Take("primary", "key") ? declaration with { IsKey = true }
            : tokens.Take("not", "null") ? declaration with { IsNotNull = true }
            : tokens.Take("null") ? declaration
            : tokens.Take("noindex") ? declaration with { IsIndexed = false }
            : tokens.Take("generated", "by", "default", "as", "identity")
                || tokens.Take("generated", "always", "as", "identity") ? declaration with { IsSerial = true }
            : tokens.Take("default") ? declaration with { Default = Default(start), DefaultText = tokens.TextSince(start) }
            : null;
    }

    /// <summary>
    /// Parses a DEFAULT expression. Subqueries are rejected, because they would run with the privileges of the user who
    /// inserts a row.
    /// </summary>
    private Expression Default(int at)
    {
        (int terms, Expression value) = (queries.QueriesParsed, queries.Expressions.ReadWithoutComparisons());
        return queries.QueriesParsed == terms ? value : throw SqlException.NotSupported("a subquery in DEFAULT", at);
    }

    private void RefuseOtherConstraints()
    {
        if (tokens.Next is { Kind: TokenKind.Word, Text: "unique" or "check" or "references" or "foreign" } word)
            throw SqlException.NotSupported($"a constraint with {word.Text.ToUpperInvariant()}", word.At, ConstraintsHint);
    }
}
