using Torc.Commands.Dumps;
using Torc.Commands.Json;
using Torc.Commands.Json.Fragments;
using Torc.Commands.Restore;
using Torc.Commands.Restore.Reading;
using Torc.Commands.Types;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Search.Json;

namespace Torc.Commands.Migration;

/// <summary>Converts between stored values and Redis's encoding of them, outside a node.</summary>
public static class RdbValues
{
    internal const string DamagedProblem = "the value is damaged or empty";

    /// <summary>Decodes a payload of DUMP. Returns null, with the reason, if Torc cannot store it.</summary>
    public static SavedValue? TryRestore(byte[] key, long expiryMs, ReadOnlySpan<byte> dump, out string problem)
    {
        problem = "the DUMP payload has a wrong checksum";
        return DumpReader.TryOpen(dump, 0, out _)
            ? TryDecode(key, expiryMs, dump[..^DumpReader.FooterBytes], out problem)
            : null;
    }

    /// <summary>Encodes a value as DUMP does.</summary>
    public static byte[] Dump(SavedValue value)
    {
        using var dump = new ByteWriter();
        DumpWriter.End(dump, ValueDump.Write(dump, value.Head.Kind, value.Key, value.Bytes, wallMs: 0));
        return dump.Written.ToArray();
    }

    /// <summary>Encodes a value for RESTORE in Valkey, whose field TTLs differ from those of Redis.</summary>
    public static byte[] DumpForValkey(SavedValue value)
    {
        if (!value.Head.HasFieldExpiries(value.Bytes))
            return Dump(value);
        using var dump = new ByteWriter();
        ElementDump.WriteValkeyHash(dump, value.Bytes);
        DumpWriter.End(dump, DumpCommands.ValkeyVersion);
        return dump.Written.ToArray();
    }

    /// <summary>The name that TYPE returns.</summary>
    public static string TypeName(RowKind kind) => DataTypes.NameOf(kind);

    /// <summary>Converts JSON text to its stored form, or returns null if JSON.SET would refuse it.</summary>
    public static byte[]? TryCompactJson(ReadOnlySpan<byte> text)
    {
        using var compact = new ByteWriter();
        return JsonDocumentType.TryCompact(text, compact) ? compact.Written.ToArray() : null;
    }

    /// <summary>Converts a JSON document to fragments if it is long. Other values stay the same.</summary>
    public static SavedValue WithJsonFragments(SavedValue value)
    {
        var shape = new FragmentShape();
        if (value.Head.Kind != RowKind.Json || value.Bytes.Length <= shape.TextBytesMax)
            return value;
        using var packed = new ByteWriter(value.Bytes.Length);
        FragmentBuilder.Pack(FragmentBuilder.Split(value.Bytes, shape, new WriteLimit(long.MaxValue)), packed);
        return new SavedValue(value.Key, value.Head with { Kind = RowKind.JsonFragments }, packed.Written.ToArray());
    }

    /// <summary>Converts a fragmented JSON document to its text. Other values stay the same.</summary>
    /// <exception cref="MigrationException">The text is too long.</exception>
    public static SavedValue WithJsonText(SavedValue value)
    {
        if (value.Head.Kind != RowKind.JsonFragments)
            return value;
        using var text = new ByteWriter();
        return FragmentedJsonType.TryWriteText(value.Bytes, text)
            ? new SavedValue(value.Key, value.Head with { Kind = RowKind.Json }, text.Written.ToArray())
            : throw new MigrationException($"the JSON document '{ArgumentText.Text(value.Key)}' has more than "
                + $"{JsonLimits.TextBytesMax >> 20} MB of text. Copy it with a backup, or in parts with JSON.GET");
    }

    internal static SavedValue? TryDecode(byte[] key, long expiryMs, ReadOnlySpan<byte> encoded, out string problem)
    {
        using var value = new ByteWriter();
        var reader = new DumpReader(encoded, SourceInput.RecordBytesMax);
        problem = "";
        if (ValueDump.TryRead(ref reader, value, out RowKind kind))
            return new SavedValue(key, new ValueHead(kind, expiryMs), value.Written.ToArray());
        problem = ValueDump.UnsupportedType(encoded) is { } type
            ? $"Torc does not support {type}"
            : DamagedProblem;
        return null;
    }
}
