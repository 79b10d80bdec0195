using Torc.Commands.Dumps;
using Torc.Commands.Json;
using Torc.Commands.Restore;
using Torc.Commands.Restore.Reading;
using Torc.Commands.Types;
using Torc.Core.Rows;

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

    /// <summary>The name that TYPE returns.</summary>
    public static string TypeName(RowKind kind) => DataTypes.NameOf(kind);

    /// <summary>Converts JSON text to its stored form, or returns null if JSON.SET would refuse it.</summary>
    public static byte[]? TryCompactJson(ReadOnlySpan<byte> text)
    {
        using var compact = new ByteWriter();
        return JsonDocumentType.TryCompact(text, compact) ? compact.Written.ToArray() : null;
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
