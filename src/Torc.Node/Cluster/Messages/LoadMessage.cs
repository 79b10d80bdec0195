using System.Diagnostics.CodeAnalysis;
using System.Text;
using Torc.Core.Scaling;

namespace Torc.Node.Cluster.Messages;

/// <summary>
/// A node's load report for the autoscaler. It follows each heartbeat once all nodes support it
/// (<see cref="Torc.Core.Maps.ClusterLevel.Scaling"/>).
/// </summary>
/// <remarks>
/// <c>CPU, memory fill, disk fill, u32 each (millionths) | requests per second u32 | p99 u32 (microseconds) | memory,
/// its limit, disk, its limit, i64 each (bytes) | provisioner blob | reason blob</c>
/// </remarks>
/// <param name="Provisioner">
/// The name of the backend with which the sender starts and stops machines, or empty if it has none.
/// </param>
/// <param name="Reason">
/// The autoscaler's explanation of its current decision, or empty if the sender is not the autoscaling controller.
/// </param>
public sealed record LoadMessage(NodeLoad Load, string Provisioner, string Reason)
{
    private const double Millionths = 1_000_000;

    public void Write(PeerBuffer to)
    {
        ByteWriter body = to.Begin(PeerMessageKind.Load, PeerFrame.ControlPartition);
        foreach (double metric in (ReadOnlySpan<double>)[
            Load.CpuUsage * Millionths, Load.MemoryFill * Millionths, Load.DiskFill * Millionths,
            Load.RequestsPerSecond, Load.P99Micros])
            body.WriteUInt32((uint)Math.Clamp(Math.Round(metric), 0, uint.MaxValue));
        foreach (long bytes in (ReadOnlySpan<long>)[Load.MemoryBytes, Load.MemoryBytesMax, Load.DiskBytes, Load.DiskBytesMax])
            body.WriteInt64(bytes);
        body.WriteBlob(Encoding.UTF8.GetBytes(Provisioner));
        body.WriteBlob(Encoding.UTF8.GetBytes(Reason));
        to.End();
    }

    public static bool TryRead(ReadOnlySpan<byte> body, [NotNullWhen(true)] out LoadMessage? message)
    {
        var from = new ByteReader(body);
        var load = new NodeLoad
        {
            CpuUsage = from.ReadUInt32() / Millionths,
            MemoryFill = from.ReadUInt32() / Millionths,
            DiskFill = from.ReadUInt32() / Millionths,
            RequestsPerSecond = from.ReadUInt32(),
            P99Micros = from.ReadUInt32(),
            MemoryBytes = from.ReadInt64(),
            MemoryBytesMax = from.ReadInt64(),
            DiskBytes = from.ReadInt64(),
            DiskBytesMax = from.ReadInt64(),
        };
        ReadOnlySpan<byte> provisioner = from.ReadBlob(), reason = from.ReadBlob();
        message = from.IsFullyRead
            ? new LoadMessage(load, Encoding.UTF8.GetString(provisioner), Encoding.UTF8.GetString(reason))
            : null;
        return message is not null;
    }
}
