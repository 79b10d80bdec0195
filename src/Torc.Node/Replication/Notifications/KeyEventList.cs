namespace Torc.Node.Replication.Notifications;

/// <summary>
/// Up to seven keyspace notifications of one write, in order. They are numbers from <see cref="KeyEvents"/>, packed
/// into an integer so that a write allocates nothing.
/// </summary>
internal readonly struct KeyEventList(ulong numbers)
{
    private const int BitsPerEvent = 8;

    /// <summary>The packed event numbers, with the first event in the lowest byte.</summary>
    public ulong Numbers => numbers;

    public bool IsEmpty => numbers == 0;

    public KeyEventList With(byte number)
    {
        int shift = 0;
        while (numbers >> shift != 0)
            shift += BitsPerEvent;
        return new KeyEventList(numbers | ((ulong)number << shift));
    }

    /// <summary>Extracts the first event's number, and returns the rest of the list.</summary>
    public KeyEventList TakeFirst(out byte number)
    {
        number = (byte)numbers;
        return new KeyEventList(numbers >> BitsPerEvent);
    }
}
