namespace Torc.Node.Replication.Notifications;

/// <summary>
/// Up to seven keyspace notifications of one write, in order. They are numbers from <see cref="KeyEvents"/>, packed
/// into an integer so that a write allocates nothing.
/// </summary>
internal readonly struct KeyEventList(ulong numbers)
{
    private const int BitsOfNumber = 8;

    /// <summary>The packed event numbers, with the first event in the lowest byte.</summary>
    public ulong Numbers => numbers;

    public bool IsEmpty => numbers == 0;

    public KeyEventList With(byte number)
    {
        int place = 0;
        while (numbers >> place != 0)
            place += BitsOfNumber;
        return new KeyEventList(numbers | ((ulong)number << place));
    }

    /// <summary>Extracts the first event's number, and returns the rest of the list.</summary>
    public KeyEventList TakeFirst(out byte number)
    {
        number = (byte)numbers;
        return new KeyEventList(numbers >> BitsOfNumber);
    }
}
