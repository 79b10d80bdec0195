using Torc.Sql.Syntax;
using Torc.Sql.Values;

namespace Torc.Sql.Running;

internal sealed record ResultColumn(string Name, SqlType Type)
{
    /// <summary>Its table and position in the catalog, by which drivers update results; else zero.</summary>
    public (long Table, int Column) Origin { get; init; }
}

internal sealed record Notice(string Severity, string Code, string Message);

/// <summary>What a statement gave. The rows of a query are made as they are read.</summary>
/// <param name="tag">PostgreSQL's words for what was done, of the number of rows that were read.</param>
internal sealed class Result(Func<long, string> tag, ResultColumn[]? columns = null, IEnumerable<object?[]>? rows = null) : IDisposable
{
    private readonly IEnumerator<object?[]> _rows = (rows ?? []).GetEnumerator();
    private long _count;

    public ResultColumn[]? Columns => columns;

    public string Tag => tag(_count);

    public Copy? Copy { get; set; }

    /// <summary>Takes the rows of COPY FROM.</summary>
    public RowLoad? Load { get; init; }

    internal Action? OnResume { get; set; }

    /// <summary>What its rows need.</summary>
    internal IDisposable? Held { get; init; }

    public static Result Done(string tag) => new(_ => tag);

    /// <summary>Null at the end.</summary>
    public object?[]? Read()
    {
        if (!_rows.MoveNext())
            return null;
        _count++;
        return _rows.Current;
    }

    /// <summary>After a wait for the client, in which other statements may have run. Its time begins anew.</summary>
    public void Resume() => OnResume?.Invoke();

    public void Dispose()
    {
        _rows.Dispose();
        Held?.Dispose();
    }
}
