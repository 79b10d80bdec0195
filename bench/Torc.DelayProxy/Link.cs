using System.Buffers.Binary;

namespace Torc.DelayProxy;

/// <summary>The two ends of a proxied connection.</summary>
/// <remarks>
/// All nodes dial from the same loopback address, so the dialer is identified by the process ID in its peer greeting.
/// A node sends the greeting in a single write, before anything else crosses the connection.
/// </remarks>
internal sealed class Link(string? targetSite)
{
    private const int ProcessIdOffset = 14;

    public string? TargetSite => targetSite;

    /// <summary>0 until the greeting has arrived.</summary>
    public int DialerProcess { get; private set; }

    public void Observe(ReadOnlySpan<byte> data)
    {
        if (DialerProcess == 0 && data.Length >= ProcessIdOffset + sizeof(int) && data.StartsWith("TORCPEER"u8))
            DialerProcess = BinaryPrimitives.ReadInt32LittleEndian(data[ProcessIdOffset..]);
    }
}
