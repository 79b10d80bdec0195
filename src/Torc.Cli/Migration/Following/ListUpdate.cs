using System.Globalization;

namespace Torc.Cli.Migration.Following;

/// <summary>
/// Translates the feed entries of a list into commands. Entries name elements by index, but Redis removes and inserts
/// them only at the ends or by value. An element in the middle is therefore first overwritten with a unique marker.
/// </summary>
internal sealed class ListUpdate(byte[] key, List<object[]> commands)
{
    /// <summary>
    /// Inserts the arguments from the third on at an index. It needs a script to read the element there.
    /// </summary>
    private const string InsertScript = """
        local key, index, marker = KEYS[1], tonumber(ARGV[1]), ARGV[2]
        local displaced = redis.call('LINDEX', key, index)
        if displaced then redis.call('LSET', key, index, marker) else redis.call('RPUSH', key, marker) end
        for at = 3, #ARGV do redis.call('LINSERT', key, 'BEFORE', marker, ARGV[at]) end
        if displaced then redis.call('LSET', key, index + #ARGV - 2, displaced) else redis.call('RPOP', key) end
        """;

    private static readonly string Marker = $"torc:export:{Guid.NewGuid():N}";

    /// <summary>The length of the list after the commands so far, or null if it is unknown.</summary>
    internal long? Length { get; set; }

    internal void Apply(ChangeEntry entry)
    {
        long[] deleted = [.. entry.Deleted.Select(IndexOf).Order()];
        (long Index, byte[] Value)[] added =
            [.. entry.Added.Select(static item => (IndexOf(item.Element), item.Value))];
        if (deleted.SequenceEqual(added.Select(static item => item.Index)))
        {
            foreach ((long index, byte[] value) in added)
                commands.Add(["LSET", key, index, value]);
            return;
        }
        Remove(deleted);
        for (int start = 0, end = 1; start < added.Length; start = end++)
        {
            while (end < added.Length && added[end].Index == added[end - 1].Index + 1)
                end++;
            Insert(added[start].Index, added[start..end].Select(static item => item.Value));
            Length += end - start;
        }
    }

    private static long IndexOf(byte[] digits) => long.Parse(digits, CultureInfo.InvariantCulture);

    private void Remove(long[] indexes)
    {
        int head = 0, tail = 0;
        while (head < indexes.Length && indexes[head] == head)
            head++;
        while (head + tail < indexes.Length && indexes[^(tail + 1)] == Length - tail - 1)
            tail++;
        long[] middle = indexes[head..^tail];
        foreach (long index in middle)
            commands.Add(["LSET", key, index, Marker]);
        if (middle.Length > 0)
            commands.Add(["LREM", key, middle[0] * 2 < Length ? middle.Length : -middle.Length, Marker]);
        if (head + tail > 0)
            commands.Add(["LTRIM", key, head, -tail - 1]);
        Length -= indexes.Length;
    }

    private void Insert(long index, IEnumerable<byte[]> values) => commands.Add(
        index == Length ? ["RPUSH", key, .. values]
        : index == 0 ? ["LPUSH", key, .. values.Reverse()]
        : ["EVAL", InsertScript, 1, key, index, Marker, .. values]);
}
