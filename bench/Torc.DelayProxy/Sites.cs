using System.Collections.Concurrent;

namespace Torc.DelayProxy;

/// <summary>Records the site of each Torc process, and which site is cut off. Any thread may change it.</summary>
internal sealed class Sites
{
    private readonly ConcurrentDictionary<int, string> _siteOfProcess = [];
    private volatile string? _cutOff;

    public void Place(int process, string site) => _siteOfProcess[process] = site;

    public void CutOff(string site) => _cutOff = site;

    public void Heal() => _cutOff = null;

    public bool IsLocal(Link link) => link.TargetSite is not null && link.TargetSite == DialerSite(link);

    public bool IsCut(Link link) => _cutOff is { } site && (link.TargetSite == site) != (DialerSite(link) == site);

    private string? DialerSite(Link link) => _siteOfProcess.GetValueOrDefault(link.DialerProcess);
}
