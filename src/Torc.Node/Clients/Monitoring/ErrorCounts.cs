using System.Text;

namespace Torc.Node.Clients.Monitoring;

/// <summary>
/// Counts the errors that were sent to clients, by error code. There are few codes, so a linear search is enough.
/// Thread-safe.
/// </summary>
public sealed class ErrorCounts
{
    /// <summary>The maximum number of distinct codes. Further codes are counted together as OTHER.</summary>
    private const int CodesMax = 64;

    private static readonly byte[] Others = Encoding.ASCII.GetBytes("OTHER");
    private Counter[] _counters = [];

    public long Total => Volatile.Read(ref _counters).Sum(static counter => counter.Count);

    /// <summary>
    /// The count of each error code (the first word of the error) that has occurred, ordered by code.
    /// </summary>
    public IEnumerable<(string Word, long Count)> ByCode => Volatile.Read(ref _counters)
        .Select(static counter => (Encoding.ASCII.GetString(counter.Code), counter.Count))
        .Where(static counted => counted.Count > 0)
        .OrderBy(static counted => counted.Item1, StringComparer.Ordinal);

    /// <param name="reply">A RESP error reply, including its leading '-'.</param>
    internal void Add(ReadOnlySpan<byte> reply)
    {
        ReadOnlySpan<byte> line = reply[1..];
        int end = line.IndexOfAny((byte)' ', (byte)'\r');
        CounterOf(end < 0 ? line : line[..end]).Increment();
    }

    internal void Reset() => Volatile.Write(ref _counters, []);

    private Counter CounterOf(ReadOnlySpan<byte> code)
    {
        while (true)
        {
            Counter[] counters = Volatile.Read(ref _counters);
            foreach (Counter counter in counters)
            {
                if (code.SequenceEqual(counter.Code))
                    return counter;
            }
            if (counters.Length >= CodesMax)
                code = Others;
            Counter[] more = [.. counters, new Counter(code.ToArray())];
            if (counters.Length <= CodesMax && Interlocked.CompareExchange(ref _counters, more, counters) == counters)
                return more[^1];
        }
    }

    private sealed class Counter(byte[] code)
    {
        private long _count;

        public byte[] Code { get; } = code;

        public long Count => Interlocked.Read(ref _count);

        public void Increment() => Interlocked.Increment(ref _count);
    }
}
