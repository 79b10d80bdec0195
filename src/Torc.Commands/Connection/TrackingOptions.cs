using Torc.Node.Clients.PubSub;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Connection;

/// <summary>Parses the options of CLIENT TRACKING, reporting the same errors as Redis in the same order.</summary>
internal static class TrackingOptions
{
    /// <summary>The maximum number of prefixes per connection.</summary>
    private const int PrefixesMax = 10_000;

    /// <summary>Parses the command. Returns an error message, or null on success.</summary>
    /// <param name="request">The command.</param>
    /// <param name="current">The connection's current tracking settings, or null if tracking is off.</param>
    /// <param name="isOn">Whether the command turns tracking on.</param>
    /// <param name="wanted">The requested tracking settings.</param>
    public static string? TryRead(Request request, Tracking? current, out bool isOn, out Tracking wanted)
    {
        wanted = new Tracking();
        isOn = request.Arguments[2].Is("ON"u8);
        var prefixes = new List<byte[]>();
        for (int i = 3; i < request.Arguments.Count; i++)
        {
            if (ParseOption(request, ref i, ref wanted, prefixes) is { } error)
                return error;
        }
        if (prefixes.Count > 0 && !wanted.IsBroadcast)
            return "ERR PREFIX option requires BCAST mode to be enabled";
        if (!isOn)
            return request.Arguments[2].Is("OFF"u8) ? null : CommandErrors.Syntax.Text();
        return FindConflict(wanted, current) ?? (wanted.IsBroadcast ? AddPrefixes(current?.Prefixes ?? [], prefixes, ref wanted) : null);
    }

    private static string? ParseOption(Request request, ref int at, ref Tracking wanted, List<byte[]> prefixes)
    {
        CommandBuffer arguments = request.Arguments;
        ReadOnlySpan<byte> option = arguments[at];
        bool hasValue = at + 1 < arguments.Count;
        if (option.Is("REDIRECT"u8) && hasValue)
        {
            if (wanted.Redirect != 0)
                return "ERR A client can only redirect to a single other client";
            if (!ArgumentText.TryInteger(arguments[++at], out long client))
                return CommandErrors.NotInteger.Text();
            if (request.Session!.Host.FindSession(client) is null)
                return "ERR The client ID you want redirect to does not exist";
            wanted = wanted with { Redirect = client };
        }
        else if (option.Is("PREFIX"u8) && hasValue)
        {
            prefixes.Add(arguments[++at].ToArray());
        }
        else if (option.Is("BCAST"u8))
        {
            wanted = wanted with { IsBroadcast = true };
        }
        else if (option.Is("OPTIN"u8))
        {
            wanted = wanted with { OptsIn = true };
        }
        else if (option.Is("OPTOUT"u8))
        {
            wanted = wanted with { OptsOut = true };
        }
        else if (option.Is("NOLOOP"u8))
        {
            wanted = wanted with { NoLoop = true };
        }
        else
        {
            return CommandErrors.Syntax.Text();
        }
        return null;
    }

    private static string? FindConflict(Tracking wanted, Tracking? current)
    {
        if (current is not null && current.IsBroadcast != wanted.IsBroadcast)
            return "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling it with a different mode.";
        if (wanted.IsBroadcast && (wanted.OptsIn || wanted.OptsOut))
            return "ERR OPTIN and OPTOUT are not compatible with BCAST";
        if (wanted.OptsIn && wanted.OptsOut)
            return "ERR You can't specify both OPTIN mode and OPTOUT mode";
        return current is not null && ((wanted.OptsIn && current.OptsOut) || (wanted.OptsOut && current.OptsIn))
            ? "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then re-enabling it with a different mode."
            : null;
    }

    /// <summary>
    /// Adds the new prefixes to the connection's existing ones. If none is given, it adds the empty prefix, which
    /// matches all keys. Returns an error message, or null.
    /// </summary>
    private static string? AddPrefixes(IReadOnlyList<byte[]> existing, List<byte[]> prefixes, ref Tracking wanted)
    {
        if (existing.Count + prefixes.Count > PrefixesMax)
            return $"ERR a client can track at most {PrefixesMax} prefixes; use fewer, shorter prefixes";
        for (int i = 0; i < prefixes.Count; i++)
        {
            foreach (byte[] other in existing)
            {
                if (Overlap(prefixes[i], other))
                    return OverlapError(prefixes[i], "an existing", other);
            }
            foreach (byte[] other in prefixes.Skip(i + 1))
            {
                if (Overlap(prefixes[i], other))
                    return OverlapError(prefixes[i], "another provided", other);
            }
        }
        var all = new List<byte[]>(existing);
        all.AddRange(prefixes);
        if (prefixes.Count == 0 && !all.Exists(static prefix => prefix.Length == 0))
            all.Add([]);
        all.Sort(static (left, right) => left.AsSpan().SequenceCompareTo(right));
        wanted = wanted with { Prefixes = all };
        return null;
    }

    private static bool Overlap(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right) => left.StartsWith(right) || right.StartsWith(left);

    private static string OverlapError(ReadOnlySpan<byte> prefix, string which, ReadOnlySpan<byte> other) =>
        $"ERR Prefix '{prefix.Text()}' overlaps with {which} prefix '{other.Text()}'. Prefixes for a single client must not overlap.";
}
