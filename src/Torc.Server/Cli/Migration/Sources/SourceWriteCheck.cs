using Torc.Commands.Migration;
using Torc.Server.Cli.Client;

namespace Torc.Server.Cli.Migration.Sources;

/// <summary>Finds clients that write to the source after the moment from which an import cannot include it.</summary>
internal sealed class SourceWriteCheck
{
    private readonly RedisSource _source;
    private readonly WriteCounts[] _start;
    private readonly bool _allowsWrites;
    private bool _hasWarned;

    /// <summary>Writes count from now on.</summary>
    internal SourceWriteCheck(RedisSource source, bool allowsWrites)
    {
        _source = source;
        _allowsWrites = allowsWrites;
        _start = [.. source.Shares.Select(source.CountWrites)];
    }

    /// <summary>Throws if there were writes, or only warns if they are allowed.</summary>
    /// <param name="period">Such as "during the import".</param>
    /// <param name="advice">How to avoid that.</param>
    internal void Run(string period, string advice)
    {
        if (_hasWarned || _source.Shares.Zip(_start, WritesSince).OfType<string>().FirstOrDefault() is not { } writes)
            return;
        string problem = $"the source {writes} {period}, so Torc may lack its latest changes";
        if (!_allowsWrites)
            throw new MigrationException($"{problem}. {advice}. For a rehearsal, add --allow-writes");
        Console.Error.WriteLine($"torc: warning: {problem}.");
        _hasWarned = true;
    }

    private string? WritesSince(SlotShare share, WriteCounts start)
    {
        try
        {
            return _source.CountWrites(share).DescribeWritesSince(start);
        }
        catch (ConnectFailedException)
        {
            return null; // The operator may shut the source down as soon as the import has detached.
        }
    }
}
