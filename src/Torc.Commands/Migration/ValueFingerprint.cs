using System.IO.Hashing;
using Torc.Commands.HyperLogLogs;
using Torc.Commands.Restore.Reading;
using Torc.Commands.Types;
using Torc.Core.Rows;
using Torc.Core.Rows.Streams;

namespace Torc.Commands.Migration;

/// <summary>
/// Hashes the contents of a value, so that two servers can be compared. It leaves out what also differs between a Redis
/// primary and its replica: the order of fields and members, block boundaries, a HyperLogLog's cached count, and the
/// times and delivery counts of consumer groups.
/// </summary>
public static class ValueFingerprint
{
    /// <param name="value">A value of any type.</param>
    /// <param name="nowMs">Hash fields that have expired by this time are left out.</param>
    public static UInt128 Of(SavedValue value, long nowMs)
    {
        using var contents = new ByteWriter();
        switch (value.Head.Kind)
        {
            case RowKind.Hash or RowKind.Set or RowKind.SortedSet:
                return OfUnordered(new ElementReader(value.Head.Kind, value.Bytes, nowMs), contents);
            case RowKind.String when HyperLogLogCodec.IsHyperLogLog(value.Bytes):
                byte[] registers = new byte[Registers.Count];
                return XxHash128.HashToUInt128(
                    HyperLogLogCodec.TryMerge(value.Bytes, registers) ? registers : value.Bytes);
            case RowKind.JsonFragments:
                return Of(RdbValues.WithJsonText(value), nowMs);
            case RowKind.Stream:
                WriteStream(contents, new StreamView(value.Bytes));
                return XxHash128.HashToUInt128(contents.Written);
            default:
                return XxHash128.HashToUInt128(DataTypes.Of(value.Head.Kind).NormalizeForComparison(value.Bytes));
        }
    }

    private static UInt128 OfUnordered(ElementReader elements, ByteWriter element)
    {
        UInt128 sum = 0;
        while (elements.MoveNext())
        {
            element.Clear();
            element.WriteBlob(elements.Name);
            element.WriteBlob(elements.Value);
            element.WriteInt64(elements.Score == 0 ? 0 : BitConverter.DoubleToInt64Bits(elements.Score));
            element.WriteInt64(elements.ExpiryMs);
            sum ^= XxHash128.HashToUInt128(element.Written);
        }
        return sum;
    }

    private static void WriteStream(ByteWriter to, StreamView stream)
    {
        WriteId(to, stream.LastId);
        to.WriteInt64(stream.Count);
        for (StreamEntries entries = stream.Entries(StreamId.Zero, StreamId.Max); entries.MoveNext();)
        {
            WriteId(to, entries.Id);
            for (StreamFields fields = entries.Fields; fields.MoveNext();)
            {
                to.WriteBlob(fields.Name);
                to.WriteBlob(fields.Value);
            }
        }
        for (StreamGroups groups = stream.GroupList; groups.MoveNext();)
        {
            using StreamGroup group = groups.Open();
            to.WriteBlob(groups.Name);
            WriteId(to, group.LastId);
            foreach (PendingEntry pending in group.PendingFrom(StreamId.Zero))
            {
                WriteId(to, pending.Id);
                to.WriteBlob(pending.Consumer < 0 ? default : group.NameOf(pending.Consumer));
            }
        }
    }

    private static void WriteId(ByteWriter to, StreamId id)
    {
        to.WriteUInt64(id.Ms);
        to.WriteUInt64(id.Sequence);
    }
}
