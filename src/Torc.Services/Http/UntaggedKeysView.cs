using System.Text;
using Torc.Base;
using Torc.Hosting;
using Torc.Node.Clients.Access;
using Torc.Node.Replication.Transactions.Homes;
using Torc.Platform.Runtime;
using Torc.Platform.Text;
using Torc.Services.Health;

namespace Torc.Services.Http;

/// <summary>
/// Filters the cluster's <see cref="UntaggedKeys"/> (busy keys that lack a hash tag) for an HTTP caller. The status is
/// often public, so it reveals a key's name only under the same conditions as the dashboard's list of hot keys.
/// </summary>
internal static class UntaggedKeysView
{
    internal static IReadOnlyList<UntaggedKeysStatus> For(HttpContext context, NodeHost host)
    {
        IReadOnlyList<UntaggedKeys> found = host.Parts.Node.UntaggedKeys.Current;
        if (found.Count == 0)
            return [];
        AccessControl access = host.Parts.Node.Access;
        var caller = HttpIdentity.Of(context, host);
        KeyReadAccess reader = caller.Guard.MaySeeKeyNames(host.Settings.Current, access.IsOpen)
            ? access.KeyAccessFor(caller.Login, HostClock.Now)
            : KeyReadAccess.Nobody;
        return [.. found.Select(keys => Describe(keys, reader))];
    }

    /// <summary>
    /// Omits the examples that the user may not read. The prefix is part of every example, so it is shown if any
    /// example is readable.
    /// </summary>
    internal static UntaggedKeysStatus Describe(UntaggedKeys keys, KeyReadAccess reader)
    {
        string[] examples =
        [
            .. keys.Examples
                .Where(name => reader.MayRead(keys.Database, name, isPrefix: name.Length >= UntaggedKeys.NameBytesMax))
                .Select(Escape),
        ];
        return new UntaggedKeysStatus(keys.Database, examples.Length > 0 ? Escape(keys.Prefix) : "", examples);
    }

    private static string Escape(byte[] name)
    {
        using var quoted = new ByteWriter();
        QuotedText.Write(quoted, name);
        return Encoding.UTF8.GetString(quoted.Written[1..^1]);
    }
}
