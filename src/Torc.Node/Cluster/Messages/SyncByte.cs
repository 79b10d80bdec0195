namespace Torc.Node.Cluster.Messages;

/// <summary>The <c>complete</c> byte of a reply: the consistency levels toward which its sender counts.</summary>
internal static class SyncByte
{
    public const byte CatchingUp = 0;
    public const byte InSync = 1;

    /// <summary>Only LOCAL_ONE and LOCAL_QUORUM. Sent from cluster level 9 on.</summary>
    public const byte LocallyInSync = 2;

    public static byte Of(bool isInSync, bool isLocallyInSync) =>
        isInSync ? InSync : isLocallyInSync ? LocallyInSync : CatchingUp;
}
