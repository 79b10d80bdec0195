using Torc.Sql.Values;

namespace Torc.Sql.Binding;

/// <summary>An expression as SQLite is to compute it. Its SQL is one operand: it needs no parentheses around it.</summary>
internal sealed record Typed(string Sql, SqlType Type, int At = -1)
{
    /// <summary>It is a literal, or a parameter that has its value.</summary>
    public bool IsKnown { get; init; }

    public object? Value { get; init; }

    /// <summary>Of a parameter that has no type yet; otherwise 0.</summary>
    public int Parameter { get; init; }

    /// <summary>Of a known interval, what was written as months and years.</summary>
    public int Months { get; init; }
}
