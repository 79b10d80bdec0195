using Torc.Server.Platform.Settings;

namespace Torc.Server.Platform.Tls;

/// <summary>
/// Reloads a node's <see cref="TlsPolicy"/> when its settings or certificate files change. It compares file contents
/// instead of modification times, so it notices any way of replacing a file. If the new files are invalid, the last
/// valid policy stays in effect.
/// </summary>
internal sealed class TlsReloader
{
    private static readonly TimeSpan ReminderPause = TimeSpan.FromDays(1);
    private readonly Lock _gate = new();
    private readonly ILogger _log;
    private volatile TlsPolicy _now;
    private TlsPolicy? _checked;
    private string _suspicion = "";
    private volatile string _problem = "";
    private string _told = "";
    private DateTime _toldAt;

    /// <param name="live">The node's settings. A change that would make the TLS policy invalid is rejected.</param>
    /// <param name="first">The initial policy, built from the current settings.</param>
    /// <param name="log">The node's log.</param>
    internal TlsReloader(LiveSettings live, TlsPolicy first, ILogger log)
    {
        _log = log;
        _now = first;
        Take(first);
        live.Checking += (before, next) => _checked = TlsSettings.OfPolicy.All(
            setting => setting.IsSame(before.Written(setting).Value, next.Written(setting).Value))
            ? null
            : TlsPolicy.Load(next);
        live.Changed += (_, _) =>
        {
            if (_checked is { } policy)
                Take(policy);
        };
    }

    internal TlsPolicy Now => _now;

    /// <summary>Whether the files on disk are invalid, so that previously loaded ones remain in use.</summary>
    internal bool HasBadFiles => _problem.Length > 0;

    /// <summary>Returns one line for each problem that needs an operator's attention.</summary>
    internal IEnumerable<string> Warnings(DateTime utcNow) => _problem is { Length: > 0 } problem ? Now.Endings(utcNow).Prepend(problem) : Now.Endings(utcNow);

    /// <summary>
    /// Rereads the files, logs new warnings, and repeats unchanged warnings once a day. It is called about once a
    /// second, by one thread at a time, and may block on the disk.
    /// </summary>
    internal void Look(DateTime utcNow)
    {
        TlsPolicy before = _now;
        try
        {
            TlsPolicy read = before.Again();
            lock (_gate)
            {
                if (read != before && _now == before)
                    Take(read);
            }
            _problem = _suspicion = "";
        }
        catch (SettingException error)
        {
            // A certificate and its key are not replaced atomically, so report only an error that repeats.
            if (error.Message == _suspicion)
                _problem = $"the previously loaded certificates remain in use. {error.Message.TrimEnd('.')}";
            _suspicion = error.Message;
        }
        string[] warnings = [.. Warnings(utcNow)];
        string all = string.Join('\n', warnings);
        if (all == _told && utcNow - _toldAt < ReminderPause)
            return;
        (_told, _toldAt) = (all, utcNow);
        foreach (string warning in warnings)
            _log.Unsafe(warning);
    }

    private void Take(TlsPolicy policy)
    {
        lock (_gate)
            _now = policy;
        if (policy.Own?.TargetCertificate is not { } own)
            return;
        string name = CertificateInfo.Name(own), end = CertificateInfo.Day(CertificateInfo.End(own));
        string[] modes = [.. new[] { TlsSettings.Clients, TlsSettings.Peers, TlsSettings.Http }.Select(port => port.Show(policy.ModeOf(port)))];
        _log.TlsCounts(modes[0], modes[1], modes[2], name, end);
    }
}
