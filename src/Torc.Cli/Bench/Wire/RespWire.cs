using System.Buffers;
using Torc.Protocols.Resp;

namespace Torc.Cli.Bench.Wire;

/// <summary>
/// The benchmark's RESP client. A fast path recognizes the two most common replies in place: +OK, and a complete bulk
/// string of the configured value size. Other replies, and fragmented ones, go through <see cref="RespReplyReader"/>,
/// which allocates.
/// </summary>
internal sealed class RespWire : IWireProtocol
{
    private static ReadOnlySpan<byte> OkReply => "+OK\r\n"u8;

    private readonly RespReplyReader _reader = new();
    private readonly byte[] _stringHead;
    private readonly int _stringBytes;
    private bool _isWithinReply;

    internal RespWire(int valueBytes)
    {
        _stringHead = System.Text.Encoding.ASCII.GetBytes($"${valueBytes}\r\n");
        _stringBytes = _stringHead.Length + valueBytes + 2;
    }

    public void WritePreface(ArrayBufferWriter<byte> output)
    {
    }

    public void Get(long key, ArrayBufferWriter<byte> output)
    {
        output.Put("*2\r\n$3\r\nGET\r\n$16\r\n"u8);
        output.PutKey(key);
        output.Put("\r\n"u8);
    }

    public void Set(long key, ReadOnlySpan<byte> value, ArrayBufferWriter<byte> output)
    {
        output.Put("*3\r\n$3\r\nSET\r\n$16\r\n"u8);
        output.PutKey(key);
        output.Put("\r\n"u8);
        output.Put(_stringHead);
        output.Put(value);
        output.Put("\r\n"u8);
    }

    public void Scan(long key, int count, ArrayBufferWriter<byte> output)
    {
        output.Put("*"u8);
        output.PutNumber(count + 1);
        output.Put("\r\n$4\r\nMGET\r\n"u8);
        for (int i = 0; i < count; i++)
        {
            output.Put("$16\r\n"u8);
            output.PutKey(key + i);
            output.Put("\r\n"u8);
        }
    }

    public void WaitForReplicas(int replicas, ArrayBufferWriter<byte> output)
    {
        output.Put("*3\r\n$4\r\nWAIT\r\n$1\r\n"u8);
        output.PutNumber(replicas);
        output.Put("\r\n$1\r\n0\r\n"u8);
    }

    public WireReply Read(ref ReadOnlySpan<byte> input, ArrayBufferWriter<byte> output, out long number, out string error)
    {
        number = 0;
        error = "";
        if (input.IsEmpty)
            return WireReply.NeedMore;
        if (!_isWithinReply)
        {
            if (input.StartsWith(OkReply))
            {
                input = input[OkReply.Length..];
                return WireReply.Done;
            }
            if (input.Length >= _stringBytes && input.StartsWith(_stringHead))
            {
                input = input[_stringBytes..];
                return WireReply.Done;
            }
        }
        return ReadAny(ref input, out number, out error);
    }

    private WireReply ReadAny(ref ReadOnlySpan<byte> input, out long number, out string error)
    {
        number = 0;
        error = "";
        switch (_reader.Read(ref input, out RespValue? reply, out _))
        {
            case ReplyOutcome.NeedMore:
                _isWithinReply = true;
                return WireReply.NeedMore;
            case ReplyOutcome.Error:
                return WireReply.ProtocolError;
        }
        _isWithinReply = false;
        if (reply!.IsError)
        {
            error = WireText.FirstWord(reply.Bytes.Span);
            return WireReply.Failed;
        }
        number = reply.Integer;
        return reply.IsNull ? WireReply.KeyMissing : WireReply.Done;
    }
}
