using System.Globalization;
using Torc.Platform.Settings;

namespace Torc.Cli.Client;

/// <summary>
/// The values of <c>--node</c> and <c>--timeout</c>, which mean the same in every command. This class does not use the
/// command-line parser, because <c>torc cli</c> starts faster without it.
/// </summary>
internal static class ConnectionOptions
{
    /// <summary>Without <c>--node</c>, a command uses one of the default ports of the node on this machine.</summary>
    internal const string LocalRedisAddress = "127.0.0.1:6379", LocalHttpAddress = "127.0.0.1:8379";

    internal const string PortAdvice = "Use --node with a node's Redis port or its HTTP port, not its peer port";

    internal const int DefaultTimeoutMs = 10_000;

    private const int TimeoutSecondsMax = 86_400;

    internal static HostAndPort ParseNode(string text) => HostAndPort.TryParse(text, out HostAndPort address)
        ? address
        : throw new SettingException($"--node '{text}' is not HOST:PORT. Use an address such as {LocalRedisAddress}.");

    /// <summary>Converts seconds to milliseconds. 0 means no limit.</summary>
    internal static int ParseTimeout(string text) =>
        double.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out double seconds)
        && seconds is >= 0 and <= TimeoutSecondsMax
            ? (int)Math.Ceiling(seconds * 1000)
            : throw new SettingException(
                $"--timeout '{text}' is not a number of seconds from 0 to {TimeoutSecondsMax}.");
}
