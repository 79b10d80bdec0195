using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Clients.Access;

/// <summary>
/// Keeps clients from changing the streams of feeds. It goes by the key's name in every database, because MOVE, COPY
/// and a queued SELECT write to another database than the connection's.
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
        foreach (int place in spec.Keys.Of(request.Arguments))
        {
            if (feeds.OwnerOfStream(request.Arguments[place]) is { } feed && session.Background is null
                && !spec.ChangesOnlyGroups && needs.Of(index, request.Arguments, 0) != KeyRights.Read)
            {
                return $"ERR '{spec.Name}' cannot change '{request.Arguments[place].Text()}', which belongs to a feed; "
                    + $"to delete it, use TORC.FEED DROP {feed.Name}";
            }
            index++;
        }
        return null;
    }
}
