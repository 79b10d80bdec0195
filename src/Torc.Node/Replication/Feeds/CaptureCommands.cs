using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Expiry;
using Torc.Protocols.Resp;

namespace Torc.Node.Replication.Feeds;

/// <summary>
/// Internal commands that add change feed entries for expired keys, and for a feed's initial snapshot of the existing
/// keys. For a key with a feed they run as transactions, and the transaction records the entries, not the handler in
/// this file. <see cref="FieldSteps"/> also uses the first command for other keys.
/// </summary>
internal static class CaptureCommands
{
    /// <summary>
    /// <c>torc.feed.expire key</c>: removes an expired key or its expired fields, and returns 1 if it did. An indexed
    /// hash may keep some expired fields for the next call, and the reply is the number of fields that it has lost.
    /// </summary>
    public const string Expire = "torc.feed.expire";

    /// <summary>
    /// <c>torc.feed.snapshot key feed-id</c>: appends the key's <c>snapshot</c> entry for one feed, whose ID is in
    /// decimal. The reply is 1 if the key exists, and otherwise 0.
    /// </summary>
    public const string Snapshot = "torc.feed.snapshot";

    private const int FeedAt = 2;

    public static IEnumerable<CommandSpec> Specs =>
    [
        Make(Expire, arity: 2, "Removes an expired key or its expired fields, and reports that to its feeds."),
        Make(Snapshot, arity: 3, "Adds a key's value to a feed."),
    ];

    public static bool IsCaptureCommand(CommandSpec spec) => ReferenceEquals(spec.Name, Expire) || IsSnapshot(spec);

    /// <summary>The ID of the feed, or 0 for any other command.</summary>
    public static ulong SnapshotFeedOf(Request request) =>
        IsSnapshot(request.Spec) ? NumberArgument.At(request.Arguments, FeedAt) : 0;

    private static bool IsSnapshot(CommandSpec spec) => ReferenceEquals(spec.Name, Snapshot);

    private static CommandSpec Make(string name, int arity, string summary) => new()
    {
        Name = name,
        Arity = arity,
        Kind = CommandKind.ReadModifyWrite,
        Flags = CommandFlags.Internal | CommandFlags.Write,
        Event = "expired",
        Keys = KeyPositions.One,
        Summary = summary,
        OnWrite = OnWrite,
    };

    /// <summary>
    /// Handles both commands. A snapshot removes expired data too, so that the feed never reports the expiry of data
    /// that the snapshot omitted.
    /// </summary>
    private static void OnWrite(ref WriteContext context)
    {
        long wallMs = context.Now.EarliestMs;
        bool isIndexed = HashHeader.Of(context.Row).IsIndexed;
        int fields = 0;
        // A transaction presents an expired value as missing, but the value must still be deleted and reported.
        if (context.HidesExpiredValue || context.Row.IsFullyExpired(wallMs))
        {
            fields = Expirations.Find(context.Row, wallMs).Fields;
            context.Delete();
        }
        else if (Expirations.HasExpiredData(context.Row, wallMs))
        {
            fields = context.RemoveExpiredFields(FieldSteps.FieldsMaxOf(context.Row));
        }
        if (IsSnapshot(context.Request.Spec))
            context.Reply.Integer(context.IsLive ? 1 : 0);
        else
            context.Reply.Integer(isIndexed ? fields : context.Changed ? 1 : 0);
    }
}
