using Torc.Search.SqlScans;
using Torc.Sql.Syntax;
using Torc.Sql.Tables;
using Torc.Sql.Values;

namespace Torc.Sql.Binding;

/// <summary>
/// Pushes parts of a SELECT down to the shards that store the rows: comparisons of a column with constants, partial
/// aggregates, and ORDER BY with LIMIT. A cell is the encoded form of a value that the shards compare.
/// </summary>
internal sealed class Pushdown(Translation translation, Scope scope, ExpressionBinder expressions)
{
    private const long LimitRowsMax = 100_000;
    private const int ConditionsMax = 100, PaddedLengthMax = 64;

    /// <summary>
    /// Pushes down as much of a condition as possible, and returns the SQL of the remaining conjuncts.
    /// </summary>
    /// <param name="filterable">The relations whose rows may be dropped if the condition is not true.</param>
    public List<string> Conditions(Expression condition, string context, IReadOnlyList<Relation> filterable)
    {
        List<string> BindAll(IEnumerable<Expression> all) => [.. all.SelectMany(operand => Conditions(operand, "AND", filterable))];
        return condition switch
        {
            LogicalOperation { IsAnd: true } all => BindAll(all.Operands),
            LogicalOperation any => [expressions.Condition(any, context), .. BindAll(CommonConditions.Of(any))],
            _ when !translation.IsDescribeOnly && TryPushDown(condition, filterable) => [],
            _ => [expressions.Condition(condition, context)],
        };
    }

    /// <summary>
    /// Replaces the placeholders of aggregates with their SQL. If all aggregates are over one table, the shards group
    /// that table by its other referenced columns before any join, and SQLite combines their partial results.
    /// </summary>
    public string Aggregate(string sql, bool mayGroup)
    {
        Relation? grouped = mayGroup && !translation.IsDescribeOnly ? RelationToGroup() : null;
        string PartialColumn(AggregateKind kind, Attribute? argument)
        {
            List<(AggregateKind, TableColumn?)> partials = grouped!.Reader!.Aggregates;
            if (!partials.Contains((kind, argument?.Column)))
                partials.Add((kind, argument?.Column));
            return $"{grouped.Alias}.c{grouped.Reader.OutputColumns.Count + partials.IndexOf((kind, argument?.Column))}";
        }
        if (grouped is not null && scope.PushdownAggregates.Count == 0)
            PartialColumn(AggregateKind.Rows, null);
        foreach ((string placeholder, AggregateKind kind, Attribute? argument, SqlType result) in scope.PushdownAggregates)
        {
            string? input = grouped is null ? argument?.Sql() : PartialColumn(kind, argument);
            string operand = argument is null ? "" : new TypedSql(input!, argument.Type).Collated;
            // Partial counts, of rows or of a column, are combined by adding them.
            sql = sql.Replace(placeholder, grouped is not null && kind <= AggregateKind.Count
                ? $"coalesce(sum({input}), 0)"
                : $"{AggregateBinder.FunctionOf(kind, result)}({operand})", StringComparison.Ordinal);
        }
        return sql;
    }

    /// <summary>
    /// Pushes down ORDER BY and LIMIT, for a SELECT whose rows correspond to those of its only table.
    /// </summary>
    /// <param name="keys">The SQL of the sort keys.</param>
    public void Limit(IReadOnlyList<string> keys, Ordering[] order, long rows)
    {
        if (scope.Relations is not [{ Reader: { } reader } relation] || rows > LimitRowsMax)
            return;
        int[] indexes = [.. keys.Select(key => reader.OutputColumns.Select(relation.SqlOf).ToList().IndexOf(key))];
        if (indexes.Contains(-1))
            return;
        reader.Order.AddRange(indexes.Zip(order, static (index, by) => new RowOrder(index, by.IsDescending, by.AreNullsFirst)));
        reader.Limit = rows;
    }

    private static bool IsConstant(Expression expression) => expression switch
    {
        Literal or Parameter => true,
        Cast cast => IsConstant(cast.Operand),
        Unary unary => IsConstant(unary.Operand),
        Binary binary => IsConstant(binary.Left) && IsConstant(binary.Right),
        ArrayConstructor array => array.Items.All(IsConstant),
        Call call => CallBinder.IsStable(call) && call.Arguments.All(IsConstant),
        _ => false,
    };

    private static Comparison? ComparisonOf(string op, bool isSwapped = false) => op switch
    {
        "=" => Comparison.In,
        "<>" => Comparison.NotIn,
        "<" => isSwapped ? Comparison.Greater : Comparison.Less,
        "<=" => isSwapped ? Comparison.GreaterOrEqual : Comparison.LessOrEqual,
        ">" => isSwapped ? Comparison.Less : Comparison.Greater,
        ">=" => isSwapped ? Comparison.LessOrEqual : Comparison.GreaterOrEqual,
        _ => null,
    };

    /// <summary>Chooses the table that the shards group, preferring the one with the most estimated rows.</summary>
    private Relation? RelationToGroup()
    {
        Relation[] aggregated = [.. scope.PushdownAggregates.Select(static aggregate => aggregate.Argument?.Relation).OfType<Relation>().Distinct()];
        Relation[] candidates = [.. (aggregated.Length == 0 ? scope.Relations : aggregated.Length == 1 ? [aggregated[0]] : [])
            .Where(static relation => relation is { IsNullableSide: false, Reader: { DocumentsByKey: null } reader }
                && !reader.OutputColumns.Any(static column => column.IsKey))];
        return scope.HasNonPushdownAggregates || candidates.Length == 0 ? null : candidates.Length == 1 ? candidates[0] : candidates.MaxBy(static relation => relation.Reader!.EstimatedRows);
    }

    private bool TryPushDown(Expression condition, IReadOnlyList<Relation> filterable)
    {
        (Expression? operand, Comparison? comparison, Expression[] constants, bool isArray) = condition switch
        {
            Binary { Left: ColumnName } binary => (binary.Left, ComparisonOf(binary.Operator), [binary.Right], false),
            Binary binary => (binary.Right, ComparisonOf(binary.Operator, isSwapped: true), [binary.Left], false),
            InList list => (list.Operand, Comparison.In, list.Items, false),
            Unary { Operator: "not", Operand: InList list } => (list.Operand, Comparison.NotIn, list.Items, false),
            Quantified { Operator: "=", IsAll: false } any => (any.Left, Comparison.In, [any.Right], true),
            Unary { Operator: "is null" } test => (test.Operand, Comparison.IsNull, [], false),
            Unary { Operator: "not", Operand: Unary { Operator: "is null" } test } => (test.Operand, Comparison.IsNotNull, [], false),
            Unary { Operator: "not" } not => (not.Operand, Comparison.In, [new Literal(not.At, LiteralKind.Boolean, "false")], false),
            _ => ((Expression?)condition, (Comparison?)Comparison.In, (Expression[])[new Literal(condition.At, LiteralKind.Boolean, "true")], false),
        };
        if (operand is not ColumnName name || comparison is null || !constants.All(IsConstant)
            || scope.FindLocal(name) is not
            {
                Relation: { IsNullableSide: false, Reader.Conditions.Count: < ConditionsMax } relation,
                Column: { Type.Family: not (Family.Json or Family.Array) } column
            }
            || !filterable.Contains(relation) || ValuesOf(column.Type, constants, isArray) is not { } values
            || CellsOf(column, comparison.Value,
                values.OfType<object>()) is not { Count: <= RowFilter.ValuesMax } cells)
        {
            return false;
        }
        // A column that only looks numeric may hold text, in which 1.1 and 1.10 differ. The shards compare only numeric
        // values, so SQLite must recheck the spelling of their matches.
        bool comparesSpelling = scope.FindLocal(name)!.Type.IsInferredFromText && comparison is Comparison.In or Comparison.NotIn
            && constants.Any(constant => Operators.IsUntyped(expressions.Bind(constant).Type));
        if (comparesSpelling && comparison == Comparison.NotIn)
            return false;

        // A comparison with a null is never true.
        bool isNever = comparison != Comparison.In && values.Contains(null);
        relation.Reader!.Conditions.Add(
            new Condition(column, isNever ? Comparison.In : comparison.Value, isNever ? [] : cells));
        return !comparesSpelling;
    }

    /// <summary>Returns null if the shards cannot compare the column's cells with these values exactly.</summary>
    private static List<byte[]>? CellsOf(TableColumn column, Comparison comparison, IEnumerable<object> values)
    {
        SqlType type = column.Type;
        List<byte[]> cells = [];
        foreach (object value in values)
        {
            if (type is { IsBlankPadded: true, Length: > 0 and <= PaddedLengthMax }
                && comparison is Comparison.In or Comparison.NotIn)
            {
                if (value is string and [.., ' ']) // text with trailing spaces never equals a char(n)
                    continue;

                // Redis clients and earlier releases store the value with any number of trailing spaces.
                cells.AddRange(Enumerable.Range(0, type.Length + 1).Select(spaces =>
                    Casts.CellOf(value + new string(' ', spaces)).Encode()));
            }
            else if (StoredForm.NeedsConversion(type) || (type.Family == Family.Numeric && value is not string))
            {
                return null;
            }
            else if (type.Family == Family.Integer && value is string number)
            {
                if (IntegerComparand(number) is not { } standIn)
                    return null;
                cells.Add(Casts.CellOf(standIn).Encode());
            }
            else
            {
                Cell cell = Casts.CellOf(value);
                cells.Add((type.Family == Family.Numeric ? Cell.OfDecimal(cell.Bytes) : cell).Encode());
            }
        }
        return cells;
    }

    /// <summary>
    /// Returns a long or a double that compares with every integer as the numeric does, such as 2.5 for 2.01. Returns
    /// null if the value is too large for a long, or for the 53 bits of a double.
    /// </summary>
    private static object? IntegerComparand(string numeric)
    {
        if (Decimals.IsInfinite(numeric))
            return null;
        BigDecimal number = Decimals.Of(numeric), floor = number.Round(0, MidpointRounding.ToNegativeInfinity);
        long bits = floor.Unscaled.GetBitLength();
        return (number - floor).Sign == 0 ? (bits < 64 ? (long)floor.Unscaled : null)
            : bits < 52 ? (object)((long)floor.Unscaled + 0.5) : null;
    }

    /// <summary>
    /// Evaluates the constants of a comparison. Returns null if the condition must be bound without pushdown, which
    /// also reports any type mismatch.
    /// </summary>
    private object?[]? ValuesOf(SqlType type, Expression[] constants, bool isArray)
    {
        TypedSql[] bound = [.. constants.Select(expressions.Bind)];
        if (isArray)
        {
            TypedSql array = bound[0].Type.Family == Family.Unknown
                ? translation.Convert(bound[0], type.WithoutModifiers.Array)
                : bound[0];
            if (array.Type.Element is not { } element || Casts.CommonType([type, element]) is null)
                return null;
            object?[] items = translation.Evaluate(array) is string json ? Arrays.Read(json) : [];
            if (element.Family == type.Family && !type.IsBlankPadded && !element.IsBlankPadded)
                return items;
            items = element.Family != Family.Real ? items
                : [.. items.Select(static item => item is null ? null : (object)Numbers.ToDouble(item))];
            bound = [.. items.Select(item => translation.Constant(item, element))];
        }
        if (Casts.CommonType([type, .. bound.Select(static value => value.Type)]) is not { } common
            || (type.Family == Family.Text && !type.IsBlankPadded && bound.Any(static value => value.Type.IsBlankPadded))
            || (type.Family == Family.Numeric && common.Family == Family.Real))
        {
            return null;
        }
        return [.. new Operators(translation).MakeComparable("=", [new TypedSql("NULL", type), .. bound], -1, isList: !isArray)
            .Skip(1).Select(translation.Evaluate)];
    }
}
