using System.Text;
using Torc.Base;
using Torc.Commands.Migration;
using Torc.Commands.Restore;
using Torc.Commands.Restore.Reading;
using Torc.Core.Rows;

namespace Torc.Tests.Cli.Migration;

/// <summary>
/// Generates seeded random keys of the five basic Redis types, with strings that file formats tend to mishandle.
/// </summary>
internal static class RandomKeys
{
    private static readonly string[] EdgeCases =
    [
        "", " ", "=1+1", "'quoted", "007", "-5", "TRUE", "Mar 1", "a,b;c|d", "\"", "two\r\n\nlines", "é😀", " x ", "\0",
        "#note", "key", "\uFEFF", "a\rb",
    ];

    private static readonly RowKind[] Kinds =
        [RowKind.String, RowKind.Hash, RowKind.List, RowKind.Set, RowKind.SortedSet];

    internal static KeyRecord[] Make(SeededRandom random, int count) =>
    [
        .. Enumerable.Range(0, count).Select(_ => Bytes(random)).Distinct(BytesComparer.Instance)
            .Select(key => new KeyRecord(random.Below(16), Value(key, Kinds[random.Below(Kinds.Length)], random))),
    ];

    internal static string[] Describe(IEnumerable<SourceRecord> records) =>
    [
        .. records.Cast<KeyRecord>().Select(static key => $"{key.Database} {Convert.ToHexString(key.Value.Key)} "
            + $"{key.Value.Head} {Convert.ToHexString(key.Value.Bytes)}"),
    ];

    internal static byte[] Export(IEnumerable<KeyRecord> keys, Func<Stream, IExportWriter> open)
    {
        using var file = new MemoryStream();
        using IExportWriter writer = open(file);
        foreach (KeyRecord key in keys)
            writer.WriteKey((int)key.Database, key.Value);
        writer.Finish();
        return file.ToArray();
    }

    private static SavedValue Value(byte[] key, RowKind kind, SeededRandom random)
    {
        var head = new ValueHead(kind, RandomExpiry(random));
        if (kind == RowKind.String)
            return new SavedValue(key, head, Bytes(random));
        var elements = new ElementTable(kind, default, wallMs: 0);
        for (int left = 1 + random.Below(4); left > 0; left--)
        {
            byte[] name = Bytes(random);
            double score = random.Chance(0.1) ? double.NegativeInfinity : random.NextDouble();
            if (kind == RowKind.Hash && elements.Find(name) < 0)
                elements.Add(name, Bytes(random), expiryMs: RandomExpiry(random));
            else if (kind == RowKind.List || elements.Find(name) < 0)
                elements.Add(name, score: kind == RowKind.SortedSet ? score : 0);
        }
        using var packed = new ByteWriter();
        elements.Pack(packed);
        elements.Dispose();
        return new SavedValue(key, head, packed.Written.ToArray());
    }

    private static long RandomExpiry(SeededRandom random) => random.Chance(0.7) ? 0 : random.Between(1, 1L << 43);

    private static byte[] Bytes(SeededRandom random)
    {
        if (random.Chance(0.85))
            return Encoding.UTF8.GetBytes(EdgeCases[random.Below(EdgeCases.Length)]);
        byte[] bytes = new byte[random.Below(100)];
        random.Fill(bytes);
        return bytes;
    }
}
