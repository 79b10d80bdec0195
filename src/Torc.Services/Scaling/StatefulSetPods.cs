using System.Globalization;
using System.Text.RegularExpressions;

namespace Torc.Services.Scaling;

/// <summary>Maps peer addresses, such as <c>torc-2.torc-peers.prod.svc:7379</c>, to the pods of a StatefulSet.</summary>
internal sealed class StatefulSetPods(string set)
{
    private readonly Regex _pod = new($@"^{Regex.Escape(set)}-([0-9]{{1,9}})([.:].*)$", RegexOptions.CultureInvariant);

    internal string SetName { get; } = set;

    /// <summary>Returns -1 for an address that does not name a pod of the set.</summary>
    internal int OrdinalOf(string address) => _pod.Match(address) is { Success: true } pod
        ? int.Parse(pod.Groups[1].Value, CultureInfo.InvariantCulture)
        : -1;

    /// <summary>The address of the pod with this ordinal, given the address of any other pod.</summary>
    internal string AddressOf(int ordinal, string sibling) => $"{SetName}-{ordinal}{_pod.Match(sibling).Groups[2].Value}";

    /// <exception cref="ProvisionerException">The address names a namespace other than this one.</exception>
    internal void CheckNamespace(string address, string expected)
    {
        if (_pod.Match(address).Groups[2].Value.Split('.', ':') is ["", _, string named, "svc", ..] && named != expected)
            throw new ProvisionerException(
                $"{address} is in the namespace {named}, but the credentials are for {expected}, where {SetName} may be "
                + "another cluster.");
    }
}
