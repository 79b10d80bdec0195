using Torc.Commands.Dumps;
using Torc.Core.Rows;
using Torc.Protocols.Resp;

namespace Torc.Commands.Types;

/// <summary>A type whose value is a sequence of packed elements: hash, set, sorted set or list.</summary>
/// <param name="kind">The type code that is stored in rows.</param>
/// <param name="name">The name that TYPE returns.</param>
/// <param name="dumpTypes">The RDB types that RESTORE accepts. DUMP writes the first.</param>
internal abstract class CollectionType(RowKind kind, string name, DumpType[] dumpTypes) : DataType(kind, name)
{
    /// <summary>The default limits of a listpack in Redis.</summary>
    private const int ListpackElementsMax = 128, ListpackElementBytesMax = 64;

    /// <summary>
    /// A collection with more elements than this, including expired ones, counts as large without a scan.
    /// </summary>
    private const int CountedElementsMax = 512;

    public override IReadOnlyList<DumpType> DumpTypes => dumpTypes;

    public override ushort Dump(ByteWriter to, ReadOnlySpan<byte> value, long wallMs)
    {
        to.WriteByte((byte)dumpTypes[0]);
        ElementDump.Write(to, Kind, value, wallMs);
        return Redis5DumpVersion;
    }

    public override bool TryLoad(ref DumpReader dump, DumpType type, ByteWriter value) =>
        ElementDump.TryRead(ref dump, type, Kind, value);

    public override void WriteValue(ByteWriter to, scoped in RowView row, long wallMs, RespProtocol protocol)
    {
        var elements = new ElementReader(row, wallMs);
        to.ArrayHeader(elements.Count());
        while (elements.MoveNext())
            to.Bulk(elements.Name);
    }

    /// <summary>Whether Redis would store the elements in a listpack.</summary>
    protected static bool FitsListpack(scoped in RowView row, long wallMs)
    {
        if (new ElementReader(row, 0).Remaining > CountedElementsMax)
            return false;
        var elements = new ElementReader(row, wallMs);
        if (elements.Remaining > ListpackElementsMax)
            return false;
        while (elements.MoveNext())
        {
            if (Math.Max(elements.Name.Length, elements.Value.Length) > ListpackElementBytesMax)
                return false;
        }
        return true;
    }
}
