using Torc.Base;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Core.Rows.Trees;

public sealed class OrderedRowTests
{
    /// <summary>
    /// A set that is stored as an on-disk B+ tree has a header flag that marks its members as sorted. The edit imitates
    /// a node that stores the same set as a flat list: it appends a member, and writes a header without the flag.
    /// </summary>
    [Fact]
    public void A_row_ordered_by_name_rejects_an_in_place_edit_that_breaks_the_order()
    {
        using ByteWriter unordered = new(), ordered = new(), stored = new(), header = new();
        ElementWriter.WriteHeader(unordered, 1);
        ElementWriter.WriteBytes(unordered, "first"u8);
        NameOrder.Write(ordered, RowKind.Set, unordered.Written);
        RowWriter.Value(stored, new Version(1, 1), RowKind.Set, ordered.Written, 0);
        LargeRow.TryMake(new RowView(new Version(1, 1), stored.Written), out LargeRow? row).ShouldBeTrue();
        ElementWriter.WriteHeader(header, 2);

        LargeEdit edit = row.Edit;
        edit.Begin();
        edit.InsertElement(row.ContentLength, "second"u8);
        edit.End(new Version(2, 1), 0, header.Written);

        row.CanApply(new Version(2, 1), edit.Difference).ShouldBeFalse();
    }
}
