namespace Torc.Core.Rows.Steps;

/// <summary>
/// The ranges of a large row that have been replaced, for the commands that are paused on it. The row refers only to
/// the newest link, and each command to the last one that it has seen. A command therefore need not unsubscribe: the
/// garbage collector frees the links that nobody will read, and the trail ends when nobody has looked for a while.
/// </summary>
internal sealed class SpliceTrail
{
    private const int UnseenSplicesMax = 4_096;

    private Link _last = new(0, 0, 0);
    private int _unseen;

    /// <summary>Returns the link that later splices will follow.</summary>
    public Link Follow()
    {
        _unseen = 0;
        return _last;
    }

    /// <summary>Returns false if the trail has ended instead.</summary>
    public bool TryAdd(long offset, long removed, long added)
    {
        _last = _last.Next = ++_unseen > UnseenSplicesMax ? Link.Overflow : new Link(offset, removed, added);
        return _last != Link.Overflow;
    }

    internal sealed class Link(long offset, long removed, long added)
    {
        /// <summary>Ends a trail whose later splices were not recorded.</summary>
        public static Link Overflow { get; } = new(0, 0, 0);

        public long Offset => offset;

        public long Removed => removed;

        public long Added => added;

        public Link? Next { get; set; }
    }
}
