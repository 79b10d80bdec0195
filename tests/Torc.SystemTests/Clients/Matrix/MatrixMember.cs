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

    internal Task<string> HelloAsync() => Task.Run(() => _client.AskAsync("start"));

    internal bool IsRight(MatrixAnswer answer) => list.IsRight(library, mode, answer);

    /// <summary>The answer to a check; with <paramref name="again"/> the first right one, or the last when none is right in time.</summary>
    internal async Task<MatrixAnswer> AskAsync(string check, bool again)
    {
        var elapsed = Stopwatch.StartNew();
        while (true)
        {
            MatrixAnswer answer = new(check, await AnswerAsync(check, TimeLimit - elapsed.Elapsed), elapsed.Elapsed);
            if (!again || IsLost || IsRight(answer) || elapsed.Elapsed + TimeSpan.FromMilliseconds(PauseMs) > TimeLimit)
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
            _client.Dispose();
            _client = start();
            return $"crashed and was started again: {await _client.AskAsync("connect")}";
        }
    }
}
