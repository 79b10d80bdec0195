using System.Runtime.InteropServices;
using Torc.Core.Rows;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Sketches.CountMin;

/// <summary>CMS.MERGE. The destination must exist, and keeps its TTL.</summary>
internal sealed class CountMinMerge() : MergePlan(RowKind.CountMinSketch)
{
    /// <summary>The total size of the sources. They are added up in one turn.</summary>
    private const int SourceBytesMax = 64 << 20;

    private const int CountersPerBlock = BlockRow.BlockBytes / sizeof(uint);
    private const string OverflowError = "CMS: MERGE overflow";

    public static bool Check(Request request, ByteWriter reply)
    {
        CommandBuffer arguments = request.Arguments;
        if (!ArgumentText.TryInteger(arguments[CountAt], out long count))
            return Refuse(reply, "CMS: invalid numkeys");
        if (count <= 0)
            return Refuse(reply, "CMS: Number of keys must be positive");
        if (count == arguments.Count - SourcesAt)
            return true;
        int weightsAt = arguments.Count - 1;
        while (weightsAt >= SourcesAt && !arguments[weightsAt].Is("WEIGHTS"u8))
            weightsAt--;
        if (weightsAt < SourcesAt)
            return Refuse(reply, "CMS: wrong number of keys");
        if (count != weightsAt - SourcesAt || count != arguments.Count - weightsAt - 1)
            return Refuse(reply, "CMS: wrong number of keys/weights");
        return Enumerable.Range(weightsAt + 1, (int)count).All(at => ArgumentText.TryInteger(arguments[at], out _))
            || Refuse(reply, "CMS: invalid weight value");
    }

    protected override long ExpiryMsOf(FetchedValue? destination) => destination!.ExpiryMs;

    protected override bool TryMerge(PlanContext context, FetchedValue?[] rows, ByteWriter value)
    {
        ByteWriter reply = context.Reply;
        List<CountMinHead> heads = [];
        foreach (FetchedValue? row in rows)
        {
            if (!Holds(row, CountMinCommands.MissingError, reply))
                return false;
            var elements = new ElementReader(row!.Kind, row.Value, 0);
            elements.MoveNext();
            heads.Add(CountMinHead.Read(elements.Name));
            if (heads[^1].Width != heads[0].Width || heads[^1].Depth != heads[0].Depth)
                return Refuse(reply, "CMS: width/depth is not equal");
        }
        int count = rows.Length - 1, weightsAt = SourcesAt + count + 1;
        if ((long)heads[0].Bytes * count > SourceBytesMax)
        {
            reply.LimitError($"ERR the sources of CMS.MERGE are limited to {SourceBytesMax >> 20} MB in total; merge "
                + "fewer sketches in one command");
            return false;
        }
        CommandBuffer arguments = context.Arguments;
        Source[] sources = [.. Enumerable.Range(0, count).Select(at => new Source(
            rows[1 + at]!, weightsAt < arguments.Count ? ArgumentText.Integer(arguments[weightsAt + at]) : 1))];
        try
        {
            heads[0].Total = sources.Select((source, at) => checked(heads[1 + at].Total * source.Weight)).Sum();
            heads[0].Pack(value);
            PackSums(value, sources, BlockRow.BlocksFor(heads[0].Bytes));
        }
        catch (OverflowException)
        {
            return Refuse(reply, OverflowError);
        }
        return heads[0].Total >= 0 || Refuse(reply, OverflowError);
    }

    /// <summary>Throws if a sum is not a valid counter. It may be negative before all sources are added.</summary>
    private static void PackSums(ByteWriter to, Source[] sources, int blocks)
    {
        var sums = new long[CountersPerBlock];
        var counters = new uint[CountersPerBlock];
        for (int block = 0; block < blocks; block++)
        {
            Array.Clear(sums);
            foreach (Source source in sources)
            {
                ReadOnlySpan<uint> added = MemoryMarshal.Cast<byte, uint>(source.NextBlock());
                for (int at = 0; at < added.Length; at++)
                    sums[at] = checked(sums[at] + (added[at] * source.Weight));
            }
            for (int at = 0; at < CountersPerBlock; at++)
                counters[at] = checked((uint)sums[at]);
            BlockRow.PackBlocks(to, MemoryMarshal.AsBytes(counters.AsSpan()));
        }
    }

    /// <summary>Reads the blocks of a sketch in order.</summary>
    private sealed class Source
    {
        private readonly FetchedValue _row;
        private int _offset;

        public Source(FetchedValue row, long weight)
        {
            var elements = new ElementReader(row.Kind, row.Value, 0);
            elements.MoveNext();
            _row = row;
            _offset = elements.NextOffset;
            Weight = weight;
        }

        public long Weight { get; }

        public ReadOnlySpan<byte> NextBlock()
        {
            ReadOnlySpan<byte> block = _row.Value.Slice(_offset + 1, _row.Value[_offset]);
            _offset += 1 + block.Length;
            return block;
        }
    }
}
