using Torc.Cli.Client;
using Torc.Commands.Migration;

namespace Torc.Cli.Migration.Sources;

/// <summary>Detects writes to the source server that arrive too late for an import to include them.</summary>
internal sealed class SourceWriteCheck
{
    private const int AttemptsMax = 5, RetryPauseMs = 1_000;

    private readonly Func<WriteCounts>[] _primaries;
    private readonly WriteCounts[] _start;
    private readonly bool _allowsWrites;
    private readonly int _retryPauseMs;
    private bool _hasWarned, _hasReportedShutdown;

    /// <summary>Records the baseline, so that any later write is detected.</summary>
    internal SourceWriteCheck(RedisSource source, bool allowsWrites)
        : this([.. source.SlotsByPrimary.Select(slots => new Func<WriteCounts>(() => source.CountWrites(slots)))], allowsWrites)
    {
    }

    /// <summary>Takes a function for each primary, which reads its current counts.</summary>
    internal SourceWriteCheck(Func<WriteCounts>[] primaries, bool allowsWrites, int retryPauseMs = RetryPauseMs)
    {
        _primaries = primaries;
        _allowsWrites = allowsWrites;
        _retryPauseMs = retryPauseMs;
        _start = [.. primaries.Select(static count => count())];
    }

    /// <summary>Throws if there were writes or the source is unreachable. Only warns if writes are allowed.</summary>
    /// <param name="period">Describes the checked period in messages, such as "during the import".</param>
    /// <param name="advice">The advice in the error message on how to prevent such writes.</param>
    internal void Run(string period, string advice)
    {
        if (_hasWarned)
            return;
        string? writes;
        try
        {
            writes = _primaries.Zip(_start, WritesSince).OfType<string>().FirstOrDefault();
        }
        catch (IOException error)
        {
            Report($"the source cannot be reached ({error.Message}), so it may have accepted writes {period}",
                "Restore the connection and repeat the import. If no client can have written, add --allow-writes");
            return;
        }
        if (writes is not null)
        {
            Report($"the source {writes} {period}, so Torc may lack its latest changes",
                $"{advice}. For a rehearsal, add --allow-writes");
        }
    }

    private void Report(string problem, string advice)
    {
        if (!_allowsWrites)
            throw new MigrationException($"{problem}. {advice}");
        Console.Error.WriteLine($"torc: warning: {problem}.");
        _hasWarned = true;
    }

    private string? WritesSince(Func<WriteCounts> count, WriteCounts start)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                return count().DescribeWritesSince(start);
            }
            catch (IOException error) when (ClientSocket.IsRefusal(error))
            {
                // The operator may shut the source down as soon as the import has detached.
                if (!_hasReportedShutdown)
                {
                    Console.Error.WriteLine($"torc: warning: the source seems to be shut down ({error.Message}), so "
                        + "the import cannot check whether clients wrote to it just before that.");
                }
                _hasReportedShutdown = true;
                return null;
            }
            catch (IOException) when (attempt < AttemptsMax)
            {
                Thread.Sleep(_retryPauseMs);
            }
        }
    }
}
