using System.Text.Json;
using System.Text.RegularExpressions;
using Torc.SystemTests.Harness;

namespace Torc.SystemTests.Clients.Matrix;

/// <summary>A state of the cluster, and the checks that all clients run in it, in order.</summary>
/// <param name="Again">Whether a check with a wrong answer is retried until its time limit.</param>
internal sealed record Situation(string Name, bool Again, string[] Checks);

/// <summary>A client library.</summary>
/// <param name="Command">The command that starts the client's script, or null for the in-process client.</param>
/// <param name="Otherwise">Alternative answers that this library gives by design, keyed by mode and check.</param>
/// <param name="Crashes">
/// Describes when the library is known to crash with any server. If set, a crashed client is restarted, as it would be
/// in production.
/// </param>
internal sealed record ClientLibrary(
    string Name, string[]? Command, string[] Modes, Dictionary<string, string>? Otherwise, string? Crashes);

/// <summary>A client's answer to a check, and the time that the check took.</summary>
internal sealed record MatrixAnswer(string Check, string Text, TimeSpan Time);

/// <summary>
/// The checks and clients of the compatibility matrix, read from <c>matrix.json</c>, which documents the fields.
/// </summary>
internal sealed record MatrixList(Dictionary<string, string> Answers, Situation[] Situations, ClientLibrary[] Clients)
{
    private static readonly JsonSerializerOptions Options =
        new(JsonSerializerDefaults.Web) { ReadCommentHandling = JsonCommentHandling.Skip };

    internal static MatrixList Read()
    {
        using FileStream file = File.OpenRead(Path.Combine(Tool.Scripts, "Matrix", "matrix.json"));
        return JsonSerializer.Deserialize<MatrixList>(file, Options)!;
    }

    internal bool IsRight(ClientLibrary library, string mode, MatrixAnswer answer) =>
        Regex.IsMatch(answer.Text, $"^({Answers[answer.Check]})$")
        || (library.Otherwise?.GetValueOrDefault($"{mode} {answer.Check}") is { } otherwise
            && Regex.IsMatch(answer.Text, $"^({otherwise})$"));
}
