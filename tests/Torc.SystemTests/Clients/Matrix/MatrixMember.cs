using System.Diagnostics;
using System.Globalization;

namespace Torc.SystemTests.Clients.Matrix;

/// <summary>One entry of the client compatibility matrix: a library in one mode, and its running client.</summary>
internal sealed class MatrixMember(ClientLibrary library, string mode, MatrixList list, Func<IMatrixClient> start) : IDisposable
{
    private const int PauseMs = 100;

    // The time limit of one check. A working client needs a second or two even on a busy machine, and a client that is
    // incompatible with the server hangs for far longer.
    private static readonly TimeSpan TimeLimit = TimeSpan.FromSeconds(10);
    private IMatrixClient _client = start();

    internal string Name { get; } = $"{library.Name} {mode}";

    internal bool IsPlain => mode == "plain"; // a standalone client, as opposed to a cluster client

    /// <summary>Whether the client timed out or exited, so that its remaining checks are skipped.</summary>
    internal bool HasFailed { get; private set; }

    /// <summary>The number of times that the client was restarted after a known crash of its library.</summary>
    internal int Crashes { get; private set; }

    internal Task<string> HelloAsync() => Task.Run(() => _client.AskAsync("start"));

    internal bool IsRight(MatrixAnswer answer) => list.IsRight(library, mode, answer);

    /// <summary>
    /// Runs a check. With <paramref name="retry"/>, retries until the answer is correct or the time limit is reached,
    /// and returns the last answer.
    /// </summary>
    /// <remarks>
    /// A check is always retried once after a known crash of the library. A topology change can trigger such a crash
    /// even while all nodes are up, because a Torc node with a slow disk hands its hash slots to another master.
    /// </remarks>
    internal async Task<MatrixAnswer> AskAsync(string check, bool retry)
    {
        var elapsed = Stopwatch.StartNew();
        int crashesBefore = Crashes;
        for (int attempt = 1; ; attempt++)
        {
            MatrixAnswer answer = new(check, await AnswerAsync(check, TimeLimit - elapsed.Elapsed), elapsed.Elapsed);
            bool mayRepeat = retry || (attempt == 1 && Crashes > crashesBefore);
            if (!mayRepeat || HasFailed || IsRight(answer) || elapsed.Elapsed + TimeSpan.FromMilliseconds(PauseMs) > TimeLimit)
                return answer;
            await Task.Delay(PauseMs);
        }
    }

    public void Dispose() => _client.Dispose();

    private async Task<string> AnswerAsync(string check, TimeSpan timeout)
    {
        try
        {
            return await Task.Run(() => _client.AskAsync(check)).WaitAsync(timeout > TimeSpan.Zero ? timeout : TimeSpan.Zero);
        }
        catch (TimeoutException)
        {
            HasFailed = true;
            return string.Create(CultureInfo.InvariantCulture, $"nothing in {TimeLimit.TotalSeconds} s");
        }
        catch (EndOfStreamException ended)
        {
            HasFailed = library.Crashes is null;
            if (HasFailed)
                return ended.Message;
            Crashes++;
            _client.Dispose();
            _client = start();
            return $"crashed and was started again: {await _client.AskAsync("connect")}";
        }
    }
}
