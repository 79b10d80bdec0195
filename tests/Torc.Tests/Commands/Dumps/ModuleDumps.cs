using System.Text;
using Torc.Base;
using Torc.Commands.Dumps;
using Torc.Commands.Types;
using Torc.Core.Rows;
using Torc.Tests.Commands.Documents;
using Torc.Tests.Node;

namespace Torc.Tests.Commands.Dumps;

/// <summary>Builds, loads and restores DUMP payloads.</summary>
internal static class ModuleDumps
{
    public static byte[] Dump(this LoopNode node, string key) => node.Ask("DUMP", key).Bytes.ToArray();

    public static string Restore(this LoopNode node, string key, byte[] payload) =>
        node.Ask([[.. "RESTORE"u8], Encoding.UTF8.GetBytes(key), [.. "0"u8], payload]).Text;

    /// <summary>
    /// Builds the DUMP payload of a Redis module type from integers, doubles, strings and byte arrays.
    /// </summary>
    public static byte[] Of(string type, int version, params object[] items)
    {
        using var to = new ByteWriter();
        to.WriteByte((byte)DumpType.Module);
        DumpWriter.Number(to, ModuleType.IdOf(type, version));
        foreach (object item in items)
        {
            if (item is int number)
                to.WriteNumberItems(number);
            else if (item is double real)
                to.WriteDoubleItems(real);
            else
                to.WriteTextItem(item as byte[] ?? Encoding.UTF8.GetBytes((string)item));
        }
        to.WriteByte(ModuleItems.EndOpcode);
        DumpWriter.End(to, version: 9);
        return to.Written.ToArray();
    }

    /// <summary>
    /// Loads a payload without verifying its checksum, asserts that the value is valid, and returns it in stored form.
    /// Returns null if the payload is refused.
    /// </summary>
    public static byte[]? Load(byte[] payload)
    {
        var dump = new DumpReader(payload.AsSpan(..^DumpReader.FooterBytes), 1 << 24);
        using var value = new ByteWriter();
        if (!ValueDump.TryRead(ref dump, value, out RowKind kind))
            return null;
        DataTypes.Of(kind).IsValid(value.WrittenMemory).ShouldBeTrue();
        return value.Written.ToArray();
    }

    /// <summary>Corrupts a payload many times, and returns the values of the variants that still load.</summary>
    public static List<byte[]> LoadCorrupted(byte[] payload)
    {
        const int rounds = 3_000;
        var random = new SeededRandom(1);
        List<byte[]> values = [];
        for (int round = 0; round < rounds; round++)
        {
            byte[] changed = [.. payload];
            for (int left = 1 + random.Below(3); left > 0; left--)
                changed[1 + random.Below(changed.Length - DumpReader.FooterBytes)] = (byte)random.Below(256);
            string? unsupported = ValueDump.UnsupportedType(changed);
            if (Load(changed) is not { } value)
                continue;
            unsupported.ShouldBeNull();
            values.Add(value);
        }
        values.Count.ShouldBeInRange(1, rounds - 1);
        return values;
    }
}
