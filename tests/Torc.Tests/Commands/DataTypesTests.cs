using Torc.Commands.Types;
using Torc.Core.Rows;

namespace Torc.Tests.Commands;

public sealed class DataTypesTests
{
    [Fact]
    public void Every_kind_that_a_key_can_have_is_registered() =>
        Enum.GetValues<RowKind>().Where(static kind => DataTypes.Find(kind) is null)
            .ShouldBe([RowKind.None, RowKind.Counter, RowKind.Sibling]);

    [Fact]
    public void Type_names_and_RDB_type_codes_are_unique()
    {
        DataTypes.All.Select(static type => (type.Kind.VisibleKind(), Name: type.Name.ToLowerInvariant())).Distinct()
            .Select(static type => type.Name).ShouldBeUnique();
        DataTypes.All.SelectMany(static type => type.DumpTypes).ShouldBeUnique();
    }
}
