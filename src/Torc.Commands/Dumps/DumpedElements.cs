using Torc.Commands.Arrays;
using Torc.Core.Rows;
using Torc.Node.Clients.Streaming;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Dumps;

/// <summary>
/// Converts the payload of RESTORE to packed elements, a piece at a time. It reads the encodings that Redis and Torc
/// use for large lists, arrays, sets, sorted sets and hashes without field TTLs. Its reader must check for duplicates.
/// </summary>
/// <param name="steps">The command.</param>
/// <param name="kind">The type of the collection.</param>
/// <param name="bytesMax">The limit for all elements, because a compressed payload can expand almost 90 times.</param>
internal sealed class DumpedElements(PlanSteps steps, RowKind kind, long bytesMax) : IPieceSource
{
    private ArrayDump? _array;
    private long _convertedBytes;
    private int _offset; // 0 before the header has been read
    private int _left; // elements, or the nodes of a quicklist

    public bool IsAtEnd => _offset > 0 && _left == 0;

    private ReadOnlySpan<byte> Contents => steps.Context.Arguments[DumpCommands.PayloadAt][..^DumpReader.FooterBytes];

    public static bool CanRead(DumpType type) => type
        is DumpType.List or DumpType.ListPacks or DumpType.Set or DumpType.SortedSet or DumpType.Hash or DumpType.Array;

    public PlanStep Read(ByteWriter to) => PlanStep.Run(ReadPiece(to));

    public void Restart()
    {
        _offset = 0;
        _convertedBytes = 0;
    }

    private IEnumerable<PlanStep> ReadPiece(ByteWriter to)
    {
        yield return steps.Yield();
        int start = to.Length;
        if (!TryConvert(to))
            yield return steps.Fail(DumpCommands.BadDataError);
        _convertedBytes += to.Length - start;
        if (_convertedBytes > bytesMax)
            yield return steps.Fail($"{ErrorKinds.ValueTooLarge}: the limit is {bytesMax} bytes");
    }

    private bool TryConvert(ByteWriter to)
    {
        int pieceBytes = steps.Options.ReplyPieceBytes;
        var dump = new DumpReader(
            Contents[_offset..], steps.Context.Session.Node.Shards[0].RecordBytesMax + pieceBytes);
        bool isValid = true;
        if (_offset == 0)
        {
            dump.Byte();
            _left = dump.Count();
            _array = kind == RowKind.Array ? new ArrayDump() : null;
            isValid = _left > 0 && (_array is null || ArrayDump.TryReadHead(ref dump, to));
        }
        var type = (DumpType)Contents[0];
        for (int end = to.Length + pieceBytes; isValid && _left > 0 && to.Length < end && !dump.Failed; _left--)
            isValid = type == DumpType.ListPacks ? TryConvertNode(ref dump, to) : TryConvertElement(ref dump, to);
        _offset = Contents.Length - dump.Remaining;
        return isValid && !dump.Failed && (_left > 0 || dump.IsComplete);
    }

    private static bool TryConvertNode(ref DumpReader dump, ByteWriter to)
    {
        List<byte[]> items = [];
        if (!ElementDump.TryReadListNode(ref dump, DumpType.ListPacks, items))
            return false;
        foreach (byte[] item in items)
            ElementWriter.WriteBytes(to, item);
        return true;
    }

    private bool TryConvertElement(ref DumpReader dump, ByteWriter to)
    {
        if (_array is not null)
            return _array.TryReadElements(ref dump, count: 1, to);
        byte[] name = dump.Text();
        if (kind == RowKind.SortedSet)
        {
            double score = BitConverter.UInt64BitsToDouble(dump.FixedNumber()) + 0.0; // turns -0 into 0
            ElementWriter.WriteScoredMember(to, score, name);
            return !double.IsNaN(score);
        }
        ElementWriter.WriteBytes(to, name);
        if (kind == RowKind.Hash)
            ElementWriter.WriteBytes(to, dump.Text());
        return true;
    }
}
