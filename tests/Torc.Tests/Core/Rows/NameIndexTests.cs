using Torc.Base;
using Torc.Core.Rows.Large;

namespace Torc.Tests.Core.Rows;

public sealed class NameIndexTests
{
    [Fact]
    public void An_index_shrinks_with_its_collection_and_a_scan_still_finds_the_remaining_names()
    {
        const int Kept = 1_000;
        var random = new SeededRandom(1);
        ulong[] hashes = [.. Enumerable.Range(0, 100 * Kept).Select(_ => random.Next())];
        var index = new NameIndex(names: 0);
        for (int page = 0; page < hashes.Length; page++)
            index.Add(hashes[page], page);
        List<(uint Hash, int Page)> found = [];
        ulong cursor = index.Scan(0, found);

        for (int page = Kept; page < hashes.Length; page++)
        {
            index.Remove(hashes[page], page);
            cursor = page % 50 == 0 && cursor != 0 ? index.Scan(cursor, found) : cursor;
        }
        while (cursor != 0)
            cursor = index.Scan(cursor, found);

        index.Bytes.ShouldBeLessThanOrEqualTo(8 * new NameIndex(Kept).Bytes);
        Enumerable.Range(0, Kept).Except(found.Select(static entry => entry.Page)).ShouldBeEmpty();
    }
}
