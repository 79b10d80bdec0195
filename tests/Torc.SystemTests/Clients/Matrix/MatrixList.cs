using System.Text.Json;
using System.Text.RegularExpressions;
using Torc.SystemTests.Harness;

namespace Torc.SystemTests.Clients.Matrix;

/// <summary>What all clients do, one check after the other.</summary>
/// <param name="Again">An answer may be wrong at first, as long as it becomes right in time.</param>
internal sealed record Situation(string Name, bool Again, string[] Checks);

/// <summary>A client library.</summary>
/// <param name="Command">Its script; null for the one that runs in this process.</param>
/// <param name="Otherwise">What it may answer by its own design, by mode and check.</param>
/// <param name="Crashes">When its process is known to crash, whatever the server; it is started again, as it would be in production.</param>
internal sealed record ClientLibrary(string Name, string[]? Command, string[] Modes, Dictionary<string, string>? Otherwise, string? Crashes);

/// <summary>What a client told of a check, and how long that took.</summary>
internal sealed record MatrixAnswer(string Check, string Text, TimeSpan Time);

/// <summary>The one list of checks and clients, <c>matrix.json</c>, which says what each part means.</summary>
internal sealed record MatrixList(Dictionary<string, string> Answers, Situation[] Situations, ClientLibrary[] Clients)
{
    private static readonly JsonSerializerOptions Options = new(JsonSerializerDefaults.Web) { ReadCommentHandling = JsonCommentHandling.Skip };

    internal static MatrixList Read()
    {
        using FileStream file = File.OpenRead(Path.Combine(Tool.Scripts, "Matrix", "matrix.json"));
        return JsonSerializer.Deserialize<MatrixList>(file, Options)!;
    }

    internal bool IsRight(ClientLibrary library, string mode, MatrixAnswer answer) =>
        Regex.IsMatch(answer.Text, $"^({Answers[answer.Check]})$")
        || (library.Otherwise?.GetValueOrDefault($"{mode} {answer.Check}") is { } otherwise && Regex.IsMatch(answer.Text, $"^({otherwise})$"));
}
