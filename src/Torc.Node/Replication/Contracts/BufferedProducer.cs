namespace Torc.Node.Replication.Contracts;

/// <summary>Streams a reply that is complete already. It takes over the reply's buffer.</summary>
internal sealed class BufferedProducer(ByteWriter reply, int partBytes) : ReplyProducer
{
    private int _written;

    public override bool NeedsSnapshot => false;

    public override long RetainedBytes => reply.Capacity;

    public override void Begin(ByteWriter to) => _written = 0;

    public override bool Write(ReadOnlySpan<byte> packed, ByteWriter to)
    {
        int length = Math.Min(partBytes, reply.Length - _written);
        to.Write(reply.Written.Slice(_written, length));
        _written += length;
        return _written < reply.Length;
    }

    public override void Close() => reply.Dispose();
}
