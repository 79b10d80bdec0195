using System.Diagnostics.CodeAnalysis;
using Torc.Search.Aggregates.Expressions;
using Torc.Search.Definitions;

namespace Torc.Search.Aggregates;

/// <summary>
/// The <c>FILTER</c> expression of an index, which decides which documents are indexed. A comparison with a missing
/// field is false, and a document for which the expression fails is excluded. The filter is immutable, so threads may
/// share it.
/// </summary>
public sealed class DocumentFilter
{
    /// <summary>A filter retains no rows, groups or memory, so these limits are all zero.</summary>
    private static readonly AggregateLimits Limits = new(0, 0, 0);

    private readonly Expression _expression;

    private DocumentFilter(Expression expression, List<string> names)
    {
        _expression = expression;
        FieldNames = names;
    }

    /// <summary>The fields that the expression reads, without <c>@</c>. <c>__key</c> stands for the key.</summary>
    public IReadOnlyList<string> FieldNames { get; }

    /// <summary>
    /// Parses a filter. On failure, <paramref name="error"/> is the error reply for the client, including the error
    /// code.
    /// </summary>
    public static bool TryParse(ReadOnlySpan<byte> text, [NotNullWhen(true)] out DocumentFilter? filter, [NotNullWhen(false)] out string? error)
    {
        var scope = new Scope();
        byte[] bytes = text.ToArray();
        return SearchException.Try(() => new DocumentFilter(ExpressionParser.Parse(bytes, scope, out _), scope.FieldNames), out filter, out error);
    }

    /// <summary>
    /// Evaluates the filter. <paramref name="values"/> has one value for each of <see cref="FieldNames"/>.
    /// </summary>
    public bool Accepts(ReadOnlySpan<Value> values)
    {
        var budget = new Budget(Limits);
        return _expression.Evaluate(values, budget).IsTrue && budget.Error is null;
    }

    private sealed class Scope : IExpressionScope
    {
        public List<string> FieldNames { get; } = [];

        public bool AllowsMissing => true;

        public int SlotOf(string name)
        {
            if (!FieldNames.Contains(name))
                FieldNames.Add(name);
            return FieldNames.IndexOf(name);
        }

        public byte[]? Parameter(string name) => null;
    }
}
