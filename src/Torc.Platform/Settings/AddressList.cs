using System.Diagnostics.CodeAnalysis;
using System.Globalization;

namespace Torc.Platform.Settings;

/// <summary>A host name or IP address, and a port. In text form, an IPv6 address is enclosed in brackets.</summary>
public readonly record struct HostAndPort(string Host, int Port)
{
    public override string ToString() =>
        Host.Contains(':', StringComparison.Ordinal) ? $"[{Host}]:{Port}" : $"{Host}:{Port}";

    public static bool TryParse(string text, out HostAndPort address)
    {
        address = default;
        string trimmed = text.Trim();
        int colon = trimmed.LastIndexOf(':');
        if (colon <= 0)
            return false;
        string host = trimmed[..colon];
        if (host.StartsWith('[') && host.EndsWith(']'))
            host = host[1..^1];
        else if (host.Contains(':', StringComparison.Ordinal))
            return false;
        if (host.Length == 0 || Uri.CheckHostName(host) == UriHostNameType.Unknown)
            return false;
        if (!int.TryParse(trimmed.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out int port) || port is < 1 or > 65535)
            return false;
        address = new HostAndPort(host.ToLowerInvariant(), port);
        return true;
    }
}

/// <summary>
/// A list of distinct addresses, sorted by host and then port, so that the order in which they were written does not
/// matter. This is necessary because a founding node's ID is the index of its address in <c>--first-nodes</c>.
/// </summary>
public sealed record AddressList(IReadOnlyList<HostAndPort> Addresses)
{
    private static readonly Comparer<HostAndPort> ByHostThenPort = Comparer<HostAndPort>.Create(static (a, b) =>
        string.CompareOrdinal(a.Host, b.Host) is var hosts and not 0 ? hosts : a.Port.CompareTo(b.Port));

    public bool IsEmpty => Addresses.Count == 0;

    public override string ToString() => string.Join(',', Addresses);

    /// <summary>Parses a comma-separated list. Returns false if an item is not host:port or is a duplicate.</summary>
    public static bool TryParse(string text, [NotNullWhen(true)] out AddressList? list)
    {
        list = null;
        var found = new SortedSet<HostAndPort>(ByHostThenPort);
        foreach (string item in text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            if (!HostAndPort.TryParse(item, out HostAndPort address) || !found.Add(address))
                return false;
        }
        list = new AddressList([.. found]);
        return true;
    }

    /// <summary>Returns the index of an address, or -1 if it is not in the list.</summary>
    public int IndexOf(HostAndPort address)
    {
        for (int index = 0; index < Addresses.Count; index++)
        {
            if (Addresses[index] == address)
                return index;
        }
        return -1;
    }
}
