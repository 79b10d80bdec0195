using Torc.Base;
using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Simulator.Defects;

/// <summary>
/// Encodes a read reply with an arbitrary digest and version, which the production encoder cannot do because it derives
/// both from a row. This duplicates the layout of <see cref="ReadReply"/>, so each body is decoded again to verify that
/// the layouts still match.
/// </summary>
internal static class ReadReplyBody
{
    public static byte[] Encode(in ReadReply reply, ReadStatus status, bool isInSync, ulong digest, Version version)
    {
        using var row = new ByteWriter();
        if (!reply.Row.IsAbsent)
            RowWriter.Copy(row, reply.Row);
        using var body = new ByteWriter();
        body.WriteUInt64(reply.Operation);
        body.WriteByte((byte)status);
        body.WriteByte(isInSync ? (byte)1 : (byte)0);
        body.WriteByte(reply.HasData ? (byte)1 : (byte)0);
        body.WriteUInt64(digest);
        body.WriteUInt64(version.Stamp);
        body.WriteUInt64(version.ActorValue);
        body.WriteBlob(row.Written);
        Check.That(ReadReply.TryRead(body.Written, out ReadReply decoded));
        Check.That(decoded.Operation == reply.Operation && decoded.Status == status && decoded.IsInSync == isInSync && decoded.HasData == reply.HasData);
        Check.That(decoded.Digest == digest && decoded.MaxVersion == version && decoded.Row.Digest == reply.Row.Digest);
        return body.Written.ToArray();
    }
}
