using System.Security.Cryptography;
using System.Text;

namespace Torc.Node.Cluster.Links;

/// <summary>
/// The secret that all nodes of a cluster share. It never leaves the process: during the <see cref="LinkHandshake"/>, a
/// peer proves that it has the same secret with a keyed hash (HMAC-SHA256, RFC 2104).
/// </summary>
/// <remarks>
/// The hash covers both greetings (the first message in each direction) exactly as they were sent, including their
/// nonces, so a proof is valid for one connection only. It also covers the prover's side, so a proof that is reflected
/// to its sender is invalid. The proof only authenticates the peer. Encrypting the later frames and protecting their
/// integrity requires TLS.
/// </remarks>
public sealed class ClusterSecret(string text)
{
    public const int ProofBytes = HMACSHA256.HashSizeInBytes;

    /// <summary>
    /// The recommended minimum length. An eavesdropper could brute-force a shorter secret from the proofs in a
    /// handshake.
    /// </summary>
    public const int RecommendedLength = 16;

    private readonly byte[] _key = Encoding.UTF8.GetBytes(text);

    /// <summary>Computes the proof that one side of a link sends.</summary>
    /// <param name="byDialer">Whether the prover is the dialer, the side that opened the connection.</param>
    /// <param name="dialer">The encoded greeting of the dialer.</param>
    /// <param name="acceptor">The encoded greeting of the acceptor.</param>
    /// <param name="proof">Receives <see cref="ProofBytes"/> bytes.</param>
    public void Prove(bool byDialer, ReadOnlySpan<byte> dialer, ReadOnlySpan<byte> acceptor, Span<byte> proof)
    {
        using var bytes = new ByteWriter();
        bytes.Write(byDialer ? "torc link, dialler proves"u8 : "torc link, acceptor proves"u8);
        bytes.Write(dialer);
        bytes.Write(acceptor);
        HMACSHA256.HashData(_key, bytes.Written, proof);
    }

    /// <summary>Checks a proof with a constant-time comparison.</summary>
    public bool Verify(bool byDialer, ReadOnlySpan<byte> dialer, ReadOnlySpan<byte> acceptor, ReadOnlySpan<byte> proof)
    {
        Span<byte> expected = stackalloc byte[ProofBytes];
        Prove(byDialer, dialer, acceptor, expected);
        return CryptographicOperations.FixedTimeEquals(expected, proof);
    }

    /// <summary>Returns a placeholder, so that the secret cannot leak into a log.</summary>
    public override string ToString() => "(cluster secret)";
}
