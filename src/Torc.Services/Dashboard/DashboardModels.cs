using System.Text.Json;
using System.Text.Json.Serialization;

namespace Torc.Services.Dashboard;

/// <summary>
/// A command that the dashboard page asks to run. Like everything under <c>/dashboard</c>, this is not a stable API.
/// </summary>
/// <param name="OnAllNodes">Whether to run the command on every node, instead of only the receiving node.</param>
/// <param name="OnNode">The ID of the only node that is to run the command.</param>
internal sealed record CommandRequest(IReadOnlyList<string?>? Command, bool OnAllNodes, int? OnNode = null);

/// <summary>Commands of the key browser or the console. Arguments are base64 in JSON, because they are bytes.</summary>
/// <param name="Conditions">If given, the commands run as a transaction, and only while all conditions hold.</param>
/// <param name="IsConfirmed">The user has agreed to run destructive commands.</param>
internal sealed record DataRequest(int Database, byte[][][] Commands, DataCondition[]? Conditions, bool IsConfirmed)
{
    internal const int CommandsMax = 256;

    /// <summary>Checks the limits, and rejects nulls, which JSON can supply even for non-nullable types.</summary>
    internal bool IsValid => Commands is { Length: > 0 and <= CommandsMax } && Commands.All(IsCommand)
        && (Conditions is null || (Conditions.Length <= CommandsMax && Conditions.All(IsCondition)));

    private static bool IsCommand(byte[][]? words) => words is { Length: > 0 } && words.All(IsPresent);

    private static bool IsCondition(DataCondition? condition) =>
        condition is { Key: not null, Expected: not null }
        && IsCommand(condition.Command) && condition.Expected.All(IsPresent);

    private static bool IsPresent(byte[]? word) => word is not null;
}

/// <summary>A read of <paramref name="Key"/> that must still return what the page has shown.</summary>
/// <param name="Expected">The strings and numbers of the reply, in order and as text. A null reply has none.</param>
internal sealed record DataCondition(byte[] Key, byte[][] Command, byte[][] Expected);

/// <summary>One node's result for a command: its reply in the format of <c>torc cli --json</c>, or an error.</summary>
internal sealed record NodeReply(int Node, JsonElement? Reply, string? Error);

/// <summary>The logged-in user and that user's permissions.</summary>
/// <param name="IsGuest">True if the user was not authenticated by a password or a certificate.</param>
/// <param name="May">The dashboard commands that the user may run.</param>
internal sealed record DashboardUser(string User, bool IsGuest, IReadOnlyList<string> May);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(CommandRequest))]
[JsonSerializable(typeof(DataRequest))]
[JsonSerializable(typeof(NodeReply[]))]
[JsonSerializable(typeof(DashboardUser))]
internal sealed partial class DashboardJson : JsonSerializerContext;
