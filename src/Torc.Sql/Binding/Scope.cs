using Torc.Search.SqlScans;
using Torc.Sql.Syntax;
using Torc.Sql.Tables;
using Torc.Sql.Values;

namespace Torc.Sql.Binding;

/// <summary>A column to which a name in a query can resolve.</summary>
/// <param name="Sql">Returns the column's SQL, and marks the column as used.</param>
internal sealed record Attribute(string Name, SqlType Type, Func<string> Sql)
{
    public bool IsHidden { get; init; }

    /// <summary>
    /// The column's relation. This and <see cref="Column"/> are null unless it belongs to a stored table.
    /// </summary>
    public Relation? Relation { get; init; }

    public TableColumn? Column { get; init; }
}

/// <summary>One item of FROM.</summary>
/// <param name="alias">Its name in SQLite's SQL.</param>
internal sealed class Relation(string name, string alias, TableReader? reader = null)
{
    public string Name => name;

    public string Alias => alias;

    public TableReader? Reader => reader;

    public List<Attribute> Attributes { get; } = [];

    /// <summary>Whether the relation is on the nullable side of an outer join.</summary>
    public bool IsNullableSide { get; set; }

    public string SqlOf(TableColumn column) => $"{alias}.c{reader!.AddOutput(column)}";
}

/// <summary>
/// An aggregate that the shards may compute partially. Its SQL is a placeholder until the pushdown has been decided.
/// </summary>
/// <param name="Argument">The aggregated column, or null for count(*).</param>
internal sealed record PushdownAggregate(string Placeholder, AggregateKind Kind, Attribute? Argument, SqlType Result);

/// <summary>A bound common table expression (WITH query).</summary>
/// <param name="Alias">Its name in SQLite's SQL.</param>
/// <param name="Cost">
/// The cost of binding it and the tables that it uses, which is charged again for each reference.
/// </param>
internal sealed record BoundTable(string Alias, BoundQuery Query, long Cost);

/// <summary>The name resolution scope of one SELECT, and the state collected while its expressions are bound.</summary>
/// <remarks><c>At</c> is an offset in the statement text for error messages, or -1 if there is none.</remarks>
internal sealed class Scope(Scope? outer)
{
    public Scope? Outer => outer;

    public List<Relation> Relations { get; } = [];

    /// <summary>The columns to which an unqualified name can resolve, in the order of SELECT *.</summary>
    public List<Attribute> Attributes { get; set; } = [];

    public Dictionary<string, BoundTable> CommonTables { get; } = [];

    public (string Name, Window Window)[] Windows { get; set; } = [];

    /// <summary>The clause that is being bound, if it allows neither aggregates nor window functions.</summary>
    public string? RestrictedClause { get; set; }

    /// <summary>The SQL of the GROUP BY keys.</summary>
    public HashSet<string> GroupKeys { get; } = [];

    /// <summary>For the SQL of each volatile key of GROUP BY, the SQL that reads its value.</summary>
    public Dictionary<string, string> VolatileKeys { get; } = [];

    public VolatileValues VolatileValues { get; } = new();

    /// <summary>The columns that are referenced outside both aggregates and GROUP BY keys.</summary>
    public List<(Attribute Attribute, int At)> UngroupedColumns { get; } = [];

    public List<PushdownAggregate> PushdownAggregates { get; } = [];

    public bool HasNonPushdownAggregates { get; set; }

    public bool HasAggregates => HasNonPushdownAggregates || PushdownAggregates.Count > 0;

    public bool HasWindows { get; set; }

    /// <summary>Null unless the select list has a set-returning function.</summary>
    public SetReturningCalls? SetReturningCalls { get; set; }

    public BoundTable? FindCommonTable(string name) => CommonTables.GetValueOrDefault(name) ?? outer?.FindCommonTable(name);

    public Relation FindRelation(string name, int at) => Relations.Find(relation => relation.Name == name) ?? outer?.FindRelation(name, at)
        ?? throw new SqlException(SqlState.NoTable, $"missing FROM-clause entry for table {SqlException.Quote(name)}", at);

    /// <summary>Resolves a column name in this scope only, ignoring outer scopes.</summary>
    public Attribute? FindLocal(ColumnName name)
    {
        List<Attribute>? candidates = name.Table is null ? Attributes : Relations.Find(relation => relation.Name == name.Table)?.Attributes;
        List<Attribute> found = candidates?.FindAll(attribute => attribute.Name == name.Column) ?? [];
        if (found.Exists(static attribute => !attribute.IsHidden))
            found.RemoveAll(static attribute => attribute.IsHidden);
        return found.Count > 1 ? throw new SqlException(SqlState.Ambiguous, $"column reference {SqlException.Quote(name.Column)} is ambiguous", name.At)
            : found.Count == 0 && name.Table is not null && candidates is not null ? throw Missing(name, candidates)
            : found.FirstOrDefault();
    }

    public bool Has(ColumnName name) => FindLocal(name) is not null || outer?.Has(name) == true;

    public TypedSql BindColumn(ColumnName name)
    {
        for (Scope? scope = this; scope is not null; scope = scope.Outer)
        {
            if (scope.FindLocal(name) is { } attribute)
                return scope.BindColumn(attribute, name.At);
        }
        if (name.Table is not null)
            FindRelation(name.Table, name.At);
        throw Missing(name, Attributes);
    }

    public TypedSql BindColumn(Attribute attribute, int at)
    {
        string sql = attribute.Sql();
        if (!GroupKeys.Contains(sql))
            UngroupedColumns.Add((attribute, at));
        return new TypedSql(sql, attribute.Type, at);
    }

    private static SqlException Missing(ColumnName name, List<Attribute> candidates) =>
        new(SqlState.NoColumn, $"column {SqlException.Quote(name.Table is null ? name.Column : $"{name.Table}.{name.Column}")} does not exist", name.At)
        {
            Hint = candidates.Count == 0 ? null : "Available columns: " + string.Join(", ", candidates
                .Where(static attribute => !attribute.IsHidden).Take(20)
                .Select(static attribute => Functions.TextFunctions.QuoteName(attribute.Name))) + ".",
        };
}
