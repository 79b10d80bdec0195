using System.Collections.Concurrent;
using Torc.Cli.Restore;

namespace Torc.Cli.Migration;

/// <summary>Counts what an import has done, and prints its warnings. Thread-safe.</summary>
internal sealed class ImportReport
{
    private readonly ConcurrentDictionary<string, bool> _warnings = new();
    private readonly long[] _counts = new long[Enum.GetValues<Counter>().Length];
    private ImportReport? _parent;

    internal enum Counter
    {
        Keys,
        Functions,
        Commands,
        Expired,
        Existing,
        Unsupported,

        /// <summary>Keys that were deleted because the source had to be copied again.</summary>
        Deleted,
    }

    internal long this[Counter counter] => Interlocked.Read(ref _counts[(int)counter]);

    /// <summary>
    /// Creates a child report for one source primary, whose counts and warnings are also added to this report.
    /// </summary>
    internal ImportReport CreateChild() => new() { _parent = this };

    internal void Add(Counter counter, long count = 1)
    {
        Interlocked.Add(ref _counts[(int)counter], count);
        _parent?.Add(counter, count);
    }

    /// <summary>Resets the counts after the imported keys were deleted for a full resynchronization.</summary>
    internal void StartOver(long deletedKeys)
    {
        foreach (Counter counter in Enum.GetValues<Counter>().Where(static counter => counter != Counter.Deleted))
            Add(counter, -this[counter]);
        Add(Counter.Deleted, deletedKeys);
    }

    internal void WarnOnce(string text)
    {
        if ((_parent ?? this)._warnings.TryAdd(text, true))
            Console.Error.WriteLine($"torc: warning: {text}.");
    }

    internal void Print()
    {
        Console.WriteLine($"Imported {CountText.Of(this[Counter.Keys], "key")}.");
        Print(Counter.Functions, "Imported", "function library", "function libraries");
        Print(Counter.Commands, "Replayed", "command");
        Print(Counter.Expired, "Skipped", "expired key");
        Print(Counter.Existing, "Skipped", "existing key");
        Print(Counter.Unsupported, "Skipped", "unsupported key or command", "unsupported keys or commands");
        Print(Counter.Deleted, "Deleted", "key of an earlier copy", "keys of an earlier copy");
    }

    private void Print(Counter counter, string verb, string singular, string? plural = null)
    {
        if (this[counter] > 0)
            Console.WriteLine($"{verb} {CountText.Of(this[counter], singular, plural)}.");
    }
}
