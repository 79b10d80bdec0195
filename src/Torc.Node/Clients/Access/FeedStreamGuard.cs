using Torc.Core.Feeds;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Clients.Access;

/// <summary>
/// Keeps clients from modifying the streams that belong to change feeds. It checks the key's name regardless of the
/// database, because MOVE, COPY and a queued SELECT can write to a database other than the connection's.
/// </summary>
internal static class FeedStreamGuard
{
    public static string DroppedError(ReadOnlySpan<byte> stream) =>
        $"FEEDGAP the feed of '{Login.Truncate(stream)}' was dropped or does not exist; see TORC.FEED LIST";

    /// <summary>The error for a command that would change a feed's stream, or null.</summary>
    public static string? RefusalOf(Session session, Request request)
    {
        CommandSpec spec = request.Spec;
        if (session.View.Map?.Feeds is not { IsEmpty: false } feeds || !spec.IsWrite || spec.KeyNeeds is not { } needs)
            return null;
        int index = 0;
        foreach (int position in spec.Keys.Of(request.Arguments))
        {
            ReadOnlySpan<byte> key = request.Arguments[position];
            // Internal background sessions may write to the stream, and clients may change its consumer groups.
            if (FeedKeys.IsReserved(key) && session.Background is null && !spec.ChangesOnlyGroups
                && needs.Of(index, request.Arguments, 0) != KeyRights.Read && WhyReadOnly(feeds, key) is { } reason)
                return $"ERR '{spec.Name}' cannot change '{key.Text()}', {reason}";
            index++;
        }
        return null;
    }

    private static string? WhyReadOnly(FeedTable feeds, ReadOnlySpan<byte> reservedKey)
    {
        if (feeds.OwnerOfStream(reservedKey) is { } owner)
            return $"which belongs to a feed; to delete it, use TORC.FEED DROP {owner.Name}";
        foreach (FeedDefinition feed in feeds.All)
        {
            if (reservedKey.StartsWith(feed.Prefix))
                return $"because feed {feed.Name} cannot record a key that is named like a stream; use another name";
        }
        return null;
    }
}
