using Torc.Search.Rows;
using Torc.Sql.Syntax;
using Torc.Sql.Tables;
using Torc.Sql.Values;

namespace Torc.Sql.Binding;

/// <summary>What of a SELECT is done where the rows are: conditions that hold a column against constants, parts of aggregates, and the first rows of an order.</summary>
internal sealed class Pushdown(Translation translation, Scope scope, ExpressionBinder expressions)
{
    private const long FirstRowsMax = 100_000;
    private const int ConditionsMax = 100;

    /// <summary>The SQL of what is left of a condition.</summary>
    /// <param name="narrowed">The relations that lose a row for which it is not true.</param>
    public List<string> Conditions(Expression condition, string place, IReadOnlyList<Relation> narrowed)
    {
        List<string> OfAll(IEnumerable<Expression> all) => [.. all.SelectMany(one => Conditions(one, "AND", narrowed))];
        return condition switch
        {
            Logic { IsAnd: true } all => OfAll(all.Operands),
            Logic any => [expressions.Condition(any, place), .. OfAll(CommonConditions.Of(any))],
            _ when !translation.IsDescribing && TryHandOver(condition, narrowed) => [],
            _ => [expressions.Condition(condition, place)],
        };
    }

    /// <summary>
    /// Puts the SQL of aggregates in the place of their marks. Where all are over one table, that is grouped by its other columns that are used, before any join,
    /// and the aggregates add up what it has summed.
    /// </summary>
    public string Aggregate(string sql, bool mayGroup)
    {
        Relation? grouped = mayGroup && !translation.IsDescribing ? ToGroup() : null;
        string Sum(Summing summing, Attribute? argument)
        {
            List<(Summing, TableColumn?)> sums = grouped!.Reader!.Sums;
            if (!sums.Contains((summing, argument?.Column)))
                sums.Add((summing, argument?.Column));
            return $"{grouped.Alias}.c{grouped.Reader.Shown.Count + sums.IndexOf((summing, argument?.Column))}";
        }
        if (grouped is not null && scope.PartlyAggregates.Count == 0)
            Sum(Summing.Rows, null);
        foreach ((string mark, Summing? summing, Attribute? argument) in scope.PartlyAggregates)
        {
            sql = sql.Replace(mark, grouped is null ? $"{(summing == Summing.Rows ? "count" : summing?.ToString() ?? "avg")}({argument?.Sql()})" : summing switch
            {
                Summing.Rows or Summing.Count => $"coalesce(sum({Sum(summing.Value, argument)}), 0)",
                null => $"(total({Sum(Summing.Sum, argument)}) / sum({Sum(Summing.Count, argument)}))",
                _ => $"{summing}({Sum(summing.Value, argument)})",
            }, StringComparison.Ordinal);
        }
        return sql;
    }

    /// <summary>Of a SELECT whose rows are those of its one table.</summary>
    /// <param name="keys">The SQL of what it is ordered by.</param>
    public void Limit(IReadOnlyList<string> keys, Ordering[] order, long rows)
    {
        if (scope.Relations is not [{ Reader: { } reader } relation] || rows > FirstRowsMax)
            return;
        int[] places = [.. keys.Select(key => reader.Shown.Select(relation.SqlOf).ToList().IndexOf(key))];
        if (places.Contains(-1))
            return;
        reader.Order.AddRange(places.Zip(order, static (place, by) => new RowOrder(place, by.IsDescending, by.AreNullsFirst)));
        reader.Limit = rows;
    }

    private static bool IsConstant(Expression expression) => expression switch
    {
        Literal or Parameter => true,
        Cast cast => IsConstant(cast.Operand),
        Unary unary => IsConstant(unary.Operand),
        Binary binary => IsConstant(binary.Left) && IsConstant(binary.Right),
        ArrayOf array => array.Items.All(IsConstant),
        Call call => CallBinder.IsSteady(call) && call.Arguments.All(IsConstant),
        _ => false,
    };

    private static Comparison? ComparisonOf(string sign, bool isTurned = false) => sign switch
    {
        "=" => Comparison.In,
        "<>" => Comparison.NotIn,
        "<" => isTurned ? Comparison.Greater : Comparison.Less,
        "<=" => isTurned ? Comparison.GreaterOrEqual : Comparison.LessOrEqual,
        ">" => isTurned ? Comparison.Less : Comparison.Greater,
        ">=" => isTurned ? Comparison.LessOrEqual : Comparison.GreaterOrEqual,
        _ => null,
    };

    private Relation? ToGroup()
    {
        Relation[] summed = [.. scope.PartlyAggregates.Select(static aggregate => aggregate.Argument?.Relation).OfType<Relation>().Distinct()];
        Relation[] fit = [.. (summed.Length == 0 ? scope.Relations : summed.Length == 1 ? [summed[0]] : [])
            .Where(static relation => relation is { IsOptional: false, Reader: { Documents: null } reader } && !reader.Shown.Any(static column => column.IsKey))];
        return scope.HasOtherAggregates || fit.Length == 0 ? null : fit.Length == 1 ? fit[0] : fit.MaxBy(static relation => relation.Reader!.Rows);
    }

    private bool TryHandOver(Expression condition, IReadOnlyList<Relation> narrowed)
    {
        (Expression? operand, Comparison? comparison, Expression[] constants, bool isArray) = condition switch
        {
            Binary { Left: ColumnName } binary => (binary.Left, ComparisonOf(binary.Operator), [binary.Right], false),
            Binary binary => (binary.Right, ComparisonOf(binary.Operator, isTurned: true), [binary.Left], false),
            InList list => (list.Operand, Comparison.In, list.Items, false),
            Unary { Operator: "not", Operand: InList list } => (list.Operand, Comparison.NotIn, list.Items, false),
            Quantified { Operator: "=", IsAll: false } any => (any.Left, Comparison.In, [any.Right], true),
            Unary { Operator: "is null" } test => (test.Operand, Comparison.IsNull, [], false),
            Unary { Operator: "not", Operand: Unary { Operator: "is null" } test } => (test.Operand, Comparison.IsNotNull, [], false),
            Unary { Operator: "not" } not => (not.Operand, Comparison.In, [new Literal(not.At, LiteralKind.Truth, "false")], false),
            _ => ((Expression?)condition, (Comparison?)Comparison.In, (Expression[])[new Literal(condition.At, LiteralKind.Truth, "true")], false),
        };
        if (operand is not ColumnName name || comparison is null || !constants.All(IsConstant)
            || scope.FindHere(name) is not { Relation: { IsOptional: false, Reader.Conditions.Count: < ConditionsMax } relation, Column: { Type.Family: not (Family.Json or Family.Array) } column }
            || !narrowed.Contains(relation) || ValuesOf(column.Type, constants, isArray) is not { Length: <= RowFilter.ValuesMax } values)
        {
            return false;
        }
        // A comparison with a null is never true.
        bool isNever = comparison != Comparison.In && values.Contains(null);
        relation.Reader!.Conditions.Add(new Condition(column, isNever ? Comparison.In : comparison.Value, isNever ? [] : [.. values.OfType<object>().Select(static value => Casts.CellOf(value).Encode())]));
        return true;
    }

    /// <summary>Null: they cannot be compared with the column, and to bind the condition says so.</summary>
    private object?[]? ValuesOf(SqlType type, Expression[] constants, bool isArray)
    {
        Typed[] bound = [.. constants.Select(expressions.Bind)];
        if (isArray)
        {
            Typed array = bound[0].Type.Family == Family.Unknown ? translation.Convert(bound[0], (type with { Scale = null }).Array) : bound[0];
            return array.Type.Element is not { } element || Translation.Common([type, element]) is null ? null : translation.Evaluate(array) is string items ? Arrays.Read(items) : [];
        }
        return Translation.Common([type, .. bound.Select(static value => value.Type)]) is null ? null
            : [.. new Operators(translation).Comparable("=", [new Typed("", type), .. bound], -1).Skip(1).Select(translation.Evaluate)];
    }
}
