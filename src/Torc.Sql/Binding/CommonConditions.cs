using Torc.Sql.Syntax;

namespace Torc.Sql.Binding;

/// <summary>
/// Finds the comparisons that every branch of an OR contains. The OR implies them, so they can be added beside it,
/// where they can drive a join or an index: <c>(a.id = b.id AND x) OR (a.id = b.id AND y)</c> gives <c>a.id = b.id</c>.
/// </summary>
internal static class CommonConditions
{
    public static IEnumerable<Expression> Of(LogicalOperation or)
    {
        List<Binary> common = [.. Comparisons(or.Operands[0])];
        foreach (Expression branch in or.Operands.Skip(1))
        {
            HashSet<Binary> own = [.. Comparisons(branch).Select(WithoutPositions)];
            common.RemoveAll(comparison => !own.Contains(WithoutPositions(comparison))
                && !(comparison.Operator == "=" && own.Contains(WithoutPositions(Swapped(comparison)))));
        }
        return common;
    }

    private static IEnumerable<Binary> Comparisons(Expression condition) => condition switch
    {
        LogicalOperation { IsAnd: true } all => all.Operands.SelectMany(Comparisons),
        Binary binary when Operators.IsComparison(binary.Operator) && IsSimple(binary.Left) && IsSimple(binary.Right) =>
            [binary],
        _ => [],
    };

    /// <summary>Whether an operand has the same value each time that it is evaluated for a row.</summary>
    private static bool IsSimple(Expression operand) => operand is ColumnName or Literal or Parameter;

    private static Binary Swapped(Binary equality) => equality with { Left = equality.Right, Right = equality.Left };

    /// <summary>Clears the source offsets (<c>At</c>), so that identical comparisons are equal as records.</summary>
    private static Binary WithoutPositions(Binary comparison) =>
        new(0, comparison.Operator, comparison.Left with { At = 0 }, comparison.Right with { At = 0 });
}
