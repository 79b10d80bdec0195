namespace Torc.Cli.Client;

/// <summary>The password that a client command takes from the environment when the command line gives none.</summary>
internal static class EnvironmentPassword
{
    private const string RedisVariable = "REDISCLI_AUTH";
    internal const string TorcVariable = "TORC_REQUIREPASS";

    internal const string Help = $"The password. Default {RedisVariable}, or else {TorcVariable}; "
        + "prefer a variable, because other users can see your command line.";

    internal static string? Read(Func<string, string?> variable) =>
        (variable(RedisVariable) ?? variable(TorcVariable)) is { Length: > 0 } password ? password : null;
}
