using Torc.Base;
using Torc.Protocols.Resp;

namespace Torc.Search.Aggregates;

/// <summary>
/// The rows of an aggregation that have not been sent yet. A cursor keeps this object between reads, and the caller
/// adds the cursor ID to each reply.
/// <code>
/// RESP2  [total, [name, value, …], …]
/// RESP3  {attributes: [], format: STRING, results: [{extra_attributes: {name: value, …}, values: []}, …], total_results: total, warning: []}
/// </code>
/// </summary>
public sealed class AggregateResult
{
    private const int StepBytes = 32 * 1024;

    private readonly byte[][] _names;
    private readonly Queue<Value[]> _rows;

    /// <summary>The number of rows still to be written in the current reply, or -1 between replies.</summary>
    private int _rowsLeftInReply = -1;

    internal AggregateResult(byte[][] names, Queue<Value[]> rows, long total, long bytes)
    {
        _names = names;
        _rows = rows;
        Total = total;
        Bytes = bytes;
    }

    /// <summary>How many rows there were before the last <c>LIMIT</c>.</summary>
    public long Total { get; }

    public int Remaining => _rows.Count;

    /// <summary>The memory that the result used before any rows were sent.</summary>
    public long Bytes { get; }

    /// <summary>Writes a complete reply with up to <paramref name="rowsMax"/> of the remaining rows.</summary>
    public void Write(ByteWriter to, RespProtocol protocol, int rowsMax = int.MaxValue)
    {
        while (!WriteStep(to, protocol, rowsMax))
        {
        }
    }

    /// <summary>
    /// Like <see cref="Write"/>, but writes a bounded number of bytes. Returns false if it must be called again with
    /// the same arguments.
    /// </summary>
    public bool WriteStep(ByteWriter to, RespProtocol protocol, int rowsMax = int.MaxValue)
    {
        if (_rowsLeftInReply < 0)
            WriteHead(to, protocol, _rowsLeftInReply = Math.Min(rowsMax, _rows.Count));
        for (int start = to.Length; _rowsLeftInReply > 0; _rowsLeftInReply--)
        {
            if (to.Length - start >= StepBytes)
                return false;
            WriteRow(to, protocol, _rows.Dequeue());
        }
        _rowsLeftInReply = -1;
        if (protocol == RespProtocol.Resp2)
            return true;
        to.SimpleString("total_results"u8);
        to.Integer(Total);
        to.SimpleString("warning"u8);
        to.ArrayHeader(0);
        return true;
    }

    /// <summary>Writes the next few rows as plain maps, as FT.HYBRID does. Returns true if no rows remain.</summary>
    internal bool WriteMapsStep(ByteWriter to, RespProtocol protocol)
    {
        for (int start = to.Length; _rows.Count > 0 && to.Length - start < StepBytes;)
            WriteMap(to, protocol, _rows.Dequeue());
        return _rows.Count == 0;
    }

    private void WriteHead(ByteWriter to, RespProtocol protocol, int count)
    {
        if (protocol == RespProtocol.Resp2)
        {
            to.ArrayHeader(count + 1);
            to.Integer(Total);
            return;
        }
        to.MapHeader(5, protocol);
        to.SimpleString("attributes"u8);
        to.ArrayHeader(0);
        to.SimpleString("format"u8);
        to.SimpleString("STRING"u8);
        to.SimpleString("results"u8);
        to.ArrayHeader(count);
    }

    private void WriteRow(ByteWriter to, RespProtocol protocol, Value[] row)
    {
        if (protocol == RespProtocol.Resp3)
        {
            to.MapHeader(2, protocol);
            to.SimpleString("extra_attributes"u8);
        }
        WriteMap(to, protocol, row);
        if (protocol == RespProtocol.Resp2)
            return;
        to.SimpleString("values"u8);
        to.ArrayHeader(0);
    }

    private void WriteMap(ByteWriter to, RespProtocol protocol, Value[] row)
    {
        to.MapHeader(WritePairs(null, protocol, row), protocol);
        WritePairs(to, protocol, row);
    }

    /// <summary>
    /// Writes the columns that have a value, and then the document's other fields, and returns their number. Without a
    /// writer it only counts them.
    /// </summary>
    private int WritePairs(ByteWriter? to, RespProtocol protocol, Value[] row)
    {
        int count = 0;
        for (int at = 0; at < _names.Length; at++)
        {
            if (!row[at].IsMissing)
                Pair(_names[at], row[at]);
        }
        ReadOnlySpan<Value> document = row.Length > _names.Length ? row[^1].Items : default;
        for (int at = 0; at + 1 < document.Length; at += 2)
        {
            if (!IsShown(document[at].Text, row))
                Pair(document[at].Text, document[at + 1]);
        }
        return count;

        void Pair(ReadOnlySpan<byte> name, in Value value)
        {
            count++;
            if (to is null)
                return;
            to.Bulk(name);
            WriteValue(to, protocol, value);
        }
    }

    private bool IsShown(ReadOnlySpan<byte> name, Value[] row)
    {
        for (int at = 0; at < _names.Length; at++)
        {
            if (name.SequenceEqual(_names[at]))
                return !row[at].IsMissing;
        }
        return false;
    }

    private static void WriteValue(ByteWriter to, RespProtocol protocol, in Value value)
    {
        if (value.IsNumber)
        {
            Span<byte> text = stackalloc byte[NumberText.BytesMax];
            to.Bulk(text[..NumberText.Format(value.Number, text)]);
        }
        else if (value.IsText)
        {
            to.Bulk(value.Text);
        }
        else if (value.IsList)
        {
            to.ArrayHeader(value.Items.Length);
            foreach (Value item in value.Items)
                WriteValue(to, protocol, item);
        }
        else
        {
            to.Null(protocol);
        }
    }
}
