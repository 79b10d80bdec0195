using System.Net;
using System.Net.Sockets;

namespace Torc.Platform.Settings;

/// <summary>One address of the <c>bind</c> setting.</summary>
/// <param name="Address">The parsed address.</param>
/// <param name="Host">The address as the user spelled it, because peer addresses are compared as text.</param>
/// <param name="IsOptional">Written with a leading minus: it is skipped if this machine does not have it.</param>
/// <param name="IsDualStack">Written as <c>::</c>, which also covers IPv4 unless an IPv4 address is listed.</param>
internal sealed record BindAddress(IPAddress Address, string Host, bool IsOptional, bool IsDualStack)
{
    internal const int CountMax = 16;

    internal bool IsLoopback => IPAddress.IsLoopback(Address.IsIPv4MappedToIPv6 ? Address.MapToIPv4() : Address);

    private bool IsWildcard => Address.Equals(IPAddress.Any) || Address.Equals(IPAddress.IPv6Any);

    /// <summary>Returns null if the text is not a list of addresses.</summary>
    internal static IReadOnlyList<BindAddress>? ParseList(string text)
    {
        var list = new List<BindAddress>();
        foreach (string word in text.Split([' ', '\t', ','], StringSplitOptions.RemoveEmptyEntries))
        {
            bool isOptional = word.StartsWith('-');
            string written = isOptional ? word[1..] : word;
            string host = written switch { "*" => "0.0.0.0", "::*" => "::", _ => written };
            if (!IPAddress.TryParse(host, out IPAddress? address))
                return null;
            bool isDualStack = address.Equals(IPAddress.IPv6Any) && written != "::*";
            list.Add(new BindAddress(address, host.Trim('[', ']'), isOptional, isDualStack));
        }
        if (list.Count is 0 or > CountMax)
            return null;
        bool hasIPv4 = list.Exists(static entry => entry.Address.AddressFamily == AddressFamily.InterNetwork);
        return [.. list.Select(entry => hasIPv4 ? entry with { IsDualStack = false } : entry)];
    }

    /// <summary>Removes addresses that another entry covers, because the system refuses to bind both.</summary>
    internal static IEnumerable<BindAddress> WithoutOverlaps(IReadOnlyList<BindAddress> list) => list
        .Where(entry => entry.IsWildcard
            || !list.Any(other => other.IsWildcard && other.Address.AddressFamily == entry.Address.AddressFamily))
        .DistinctBy(static entry => entry.Address);

    /// <summary>The address to advertise. It should be certain to exist, and reachable from other machines.</summary>
    internal static BindAddress Preferred(IReadOnlyList<BindAddress> list) =>
        list.MinBy(static entry => (entry.IsOptional, entry.IsLoopback, entry.IsWildcard))!;
}
