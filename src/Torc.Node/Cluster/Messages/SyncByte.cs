namespace Torc.Node.Cluster.Messages;

/// <summary>
/// The byte of a reply that says whether the replica is in sync, and so toward which consistency levels it counts.
/// </summary>
internal static class SyncByte
{
    public const byte CatchingUp = 0;
    public const byte InSync = 1;

    /// <summary>
    /// The replica counts only toward LOCAL_ONE and LOCAL_QUORUM. Sent from cluster level (feature version) 9 on.
    /// </summary>
    public const byte LocallyInSync = 2;

    public static byte Of(bool isInSync, bool isLocallyInSync) =>
        isInSync ? InSync : isLocallyInSync ? LocallyInSync : CatchingUp;
}
