using Torc.Search.Rows;
using Torc.Sql.Syntax;
using Torc.Sql.Tables;
using Torc.Sql.Values;

namespace Torc.Sql.Binding;

/// <summary>A column that a name can mean.</summary>
/// <param name="Sql">To call it is to use the column.</param>
internal sealed record Attribute(string Name, SqlType Type, Func<string> Sql)
{
    public bool IsHidden { get; init; }

    /// <summary>Both are null unless it is a column of a table of the store.</summary>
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

    /// <summary>An outer join may put nulls in the place of its row.</summary>
    public bool IsOptional { get; set; }

    public string SqlOf(TableColumn column) => $"{alias}.c{reader!.Show(column)}";
}

/// <summary>An aggregate of which the shards could do a part. Until that is decided its SQL is a mark.</summary>
/// <param name="Argument">Null: count(*).</param>
internal sealed record PartlyAggregate(string Mark, Summing Summing, Attribute? Argument, SqlType Result);

/// <summary>A table of WITH.</summary>
/// <param name="Alias">Its name in SQLite's SQL.</param>
/// <param name="Work">Of binding it, with the tables that it uses.</param>
internal sealed record BoundTable(string Alias, BoundQuery Query, long Work);

/// <summary>What names mean within one SELECT, and what binding its expressions has found.</summary>
internal sealed class Scope(Scope? outer)
{
    public Scope? Outer => outer;

    public List<Relation> Relations { get; } = [];

    /// <summary>What a name without a table can mean, in the order of *.</summary>
    public List<Attribute> Attributes { get; set; } = [];

    public Dictionary<string, BoundTable> CommonTables { get; } = [];

    public (string Name, Window Window)[] Windows { get; set; } = [];

    /// <summary>The clause that is being bound, if it takes neither aggregates nor windows.</summary>
    public string? Clause { get; set; }

    /// <summary>The SQL of what GROUP BY names.</summary>
    public HashSet<string> Grouped { get; } = [];

    /// <summary>For the SQL of each volatile key of GROUP BY, the SQL that reads its value.</summary>
    public Dictionary<string, string> VolatileKeys { get; } = [];

    public RowValues RowValues { get; } = new();

    /// <summary>Columns that were used outside of aggregates and of what is grouped by.</summary>
    public List<(Attribute Attribute, int At)> Loose { get; } = [];

    public List<PartlyAggregate> PartlyAggregates { get; } = [];

    public bool HasOtherAggregates { get; set; }

    public bool HasAggregates => HasOtherAggregates || PartlyAggregates.Count > 0;

    public bool HasWindows { get; set; }

    /// <summary>Null unless the select list has a set-returning function.</summary>
    public ReturnedRows? Rows { get; set; }

    public BoundTable? FindCommonTable(string name) => CommonTables.GetValueOrDefault(name) ?? outer?.FindCommonTable(name);

    public Relation FindRelation(string name, int at) => Relations.Find(relation => relation.Name == name) ?? outer?.FindRelation(name, at)
        ?? throw new SqlException(SqlState.NoTable, $"missing FROM-clause entry for table {SqlException.Quote(name)}", at);

    /// <summary>In this scope alone.</summary>
    public Attribute? FindHere(ColumnName name)
    {
        List<Attribute>? among = name.Table is null ? Attributes : Relations.Find(relation => relation.Name == name.Table)?.Attributes;
        List<Attribute> found = among?.FindAll(attribute => attribute.Name == name.Column) ?? [];
        if (found.Exists(static attribute => !attribute.IsHidden))
            found.RemoveAll(static attribute => attribute.IsHidden);
        return found.Count > 1 ? throw new SqlException(SqlState.Ambiguous, $"column reference {SqlException.Quote(name.Column)} is ambiguous", name.At)
            : found.Count == 0 && name.Table is not null && among is not null ? throw Missing(name, among)
            : found.FirstOrDefault();
    }

    public bool Has(ColumnName name) => FindHere(name) is not null || outer?.Has(name) == true;

    public Typed Use(ColumnName name)
    {
        for (Scope? scope = this; scope is not null; scope = scope.Outer)
        {
            if (scope.FindHere(name) is { } attribute)
                return scope.Use(attribute, name.At);
        }
        if (name.Table is not null)
            FindRelation(name.Table, name.At);
        throw Missing(name, Attributes);
    }

    public Typed Use(Attribute attribute, int at)
    {
        string sql = attribute.Sql();
        if (!Grouped.Contains(sql))
            Loose.Add((attribute, at));
        return new Typed(sql, attribute.Type, at);
    }

    private static SqlException Missing(ColumnName name, List<Attribute> among) =>
        new(SqlState.NoColumn, $"column {SqlException.Quote(name.Table is null ? name.Column : $"{name.Table}.{name.Column}")} does not exist", name.At)
        {
            Hint = among.Count == 0 ? null : "Available columns: " + string.Join(", ", among
                .Where(static attribute => !attribute.IsHidden).Take(20)
                .Select(static attribute => Functions.TextFunctions.QuoteName(attribute.Name))) + ".",
        };
}
