using System.Diagnostics;
using System.Globalization;

namespace Torc.SystemTests.Clients.Matrix;

/// <summary>One library in one mode, and the client that runs it now.</summary>
internal sealed class MatrixMember(ClientLibrary library, string mode, MatrixList list, Func<IMatrixClient> start) : IDisposable
{
    private const int PauseMs = 100;

    // Clients that cannot cope with a server hang for far longer; those that can need a second or two, even on a busy machine.
    private static readonly TimeSpan TimeLimit = TimeSpan.FromSeconds(10);
    private IMatrixClient _client = start();

    internal string Name { get; } = $"{library.Name} {mode}";

    internal bool IsPlain => mode == "plain";

    /// <summary>It did not answer, or ended, and is asked no more.</summary>
    internal bool IsLost { get; private set; }

    /// <summary>How often it ended in the way that its library is known for.</summary>
    internal int Crashes { get; private set; }

    internal Task<string> HelloAsync() => Task.Run(() => _client.AskAsync("start"));

    internal bool IsRight(MatrixAnswer answer) => list.IsRight(library, mode, answer);

    /// <summary>The answer to a check; with <paramref name="again"/> the first right one, or the last when none is right in time.</summary>
    /// <remarks>
    /// A check in which a library crashes as it is known to is asked once more in every situation. Masters change while all nodes are up, too: a node with a slow disk hands its slots on.
    /// </remarks>
    internal async Task<MatrixAnswer> AskAsync(string check, bool again)
    {
        var elapsed = Stopwatch.StartNew();
        int crashesBefore = Crashes;
        for (int attempt = 1; ; attempt++)
        {
            MatrixAnswer answer = new(check, await AnswerAsync(check, TimeLimit - elapsed.Elapsed), elapsed.Elapsed);
            bool mayRepeat = again || (attempt == 1 && Crashes > crashesBefore);
            if (!mayRepeat || IsLost || IsRight(answer) || elapsed.Elapsed + TimeSpan.FromMilliseconds(PauseMs) > TimeLimit)
                return answer;
            await Task.Delay(PauseMs);
        }
    }

    public void Dispose() => _client.Dispose();

    private async Task<string> AnswerAsync(string check, TimeSpan patience)
    {
        try
        {
            return await Task.Run(() => _client.AskAsync(check)).WaitAsync(patience > TimeSpan.Zero ? patience : TimeSpan.Zero);
        }
        catch (TimeoutException)
        {
            IsLost = true;
            return string.Create(CultureInfo.InvariantCulture, $"nothing in {TimeLimit.TotalSeconds} s");
        }
        catch (EndOfStreamException ended)
        {
            IsLost = library.Crashes is null;
            if (IsLost)
                return ended.Message;
            Crashes++;
            _client.Dispose();
            _client = start();
            return $"crashed and was started again: {await _client.AskAsync("connect")}";
        }
    }
}
