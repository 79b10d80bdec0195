using System.Buffers;

namespace Torc.Cli.Bench.Wire;

/// <summary>
/// Encodes the requests and decodes the replies of one benchmark connection. Replies arrive in request order.
/// <see cref="Read"/> advances its input past the bytes that it consumes. After <see cref="WireReply.NeedMore"/>, the
/// caller must pass any unconsumed bytes again, followed by new data.
/// </summary>
internal interface IWireProtocol
{
    /// <summary>Writes the connection preface, if the protocol has one. No reply is reported for it.</summary>
    void WritePreface(ArrayBufferWriter<byte> output);

    void Get(long key, ArrayBufferWriter<byte> output);

    void Set(long key, ReadOnlySpan<byte> value, ArrayBufferWriter<byte> output);

    /// <summary>Reads consecutive keys with one request that has one reply.</summary>
    void Scan(long key, int count, ArrayBufferWriter<byte> output);

    /// <summary>
    /// Writes a request that completes when the given number of replicas have this connection's writes.
    /// </summary>
    void WaitForReplicas(int replicas, ArrayBufferWriter<byte> output);

    /// <param name="output">Receives protocol-level responses, such as HTTP/2 acknowledgments.</param>
    /// <param name="number">The reply, if it is an integer.</param>
    /// <param name="error">The first word of an error.</param>
    WireReply Read(ref ReadOnlySpan<byte> input, ArrayBufferWriter<byte> output, out long number, out string error);
}
